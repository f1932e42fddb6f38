/** The ACL rules that the manual of release 0.4.0 tells users to grant. Later releases must work with them. */
export const releasedRights = {
  centre:
    "+eval +evalsha +exists +hget +hgetall +hset +hdel +xadd +xinfo +xrange +xpending +info +time +ping +select +cluster|slots +client|setname +ts.add",
  /** For a site that runs Atoll, including the right that the outbox needs. */
  site: "+eval +multi +exec +scan +select +role +client|setname +cluster|slots +xinfo +xrange +xgroup +client|no-touch +uplink +ts.mark +ts.marks +ts.range +ts.info +xtrim",
  reader:
    "%R~*atoll-uplink:status +ping +info +select +cluster|nodes +cluster|info +eval_ro +scan +time +hstrlen +hmget",
};
