/** The ACL rules that the manual of release 0.5.0 requires. Later releases must work with them. */
export const releasedRights = {
  centre:
    "+eval +evalsha +exists +hget +hgetall +hset +hdel +xadd +xinfo +xrange +xpending +info +time +ping +select +cluster|slots +client|setname +ts.add",
  /** For a site that runs Atoll, including the right that the outbox needs. */
  site: "+eval +multi +exec +scan +select +role +client|setname +cluster|slots +xinfo +xrange +xgroup +client|no-touch +uplink +ts.mark +ts.marks +ts.range +ts.info +xtrim",
  reader:
    "%R~*atoll-uplink:status +ping +info +select +cluster|nodes +cluster|info +eval_ro +scan +time +hstrlen +hmget",
};

/** The further rules that this manual recommends. */
export const optionalRights = {
  /** With these, the uplink learns when an entry is on the centre's disk, and can adapt a retention there. */
  centre: "+waitaof +wait +ts.info +ts.alter +ts.range",
  /** With these, the uplink stores its unreported losses at the site. */
  site: "~atoll-uplink:* +hgetall +hset +hdel",
};
