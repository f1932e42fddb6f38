import { HOST_NAME_LENGTH_MAX, isAddressText, isAnnouncedName } from "../../base/address.ts";
import { isIpv4, isIpv6 } from "../../base/ip.ts";
import { parseNetworks } from "../../base/networks.ts";
import {
  enumeration,
  integer,
  memory,
  natural,
  natural64,
  optionalText,
  portNumber,
  positive,
  text,
  textWhere,
  unsigned64,
  yesOrNo,
} from "../kinds.ts";
import { slotMeasures } from "../slot-statistics.ts";

export const clusterDirectives = {
  "cluster-enabled": yesOrNo(false, { immutable: true }),
  "cluster-databases": integer(1, positive, "count", { immutable: true }),
  "cluster-config-file": text("nodes.conf", { immutable: true }),
  "cluster-node-timeout": integer(15000, natural64, "milliseconds"),
  "cluster-port": integer(0, portNumber, "port", { immutable: true }),
  "cluster-plain-port": integer(0, portNumber, "port"),
  "cluster-plain-tls-port": integer(0, portNumber, "port"),
  "cluster-sentinel-port": integer(0, portNumber, "port", { immutable: true }),
  "cluster-sentinel-name": text("mymaster", { immutable: true }),
  "cluster-bus-port-protected-mode": yesOrNo(false),
  "cluster-bus-secret-file": optionalText(),
  "cluster-bus-accept-open": yesOrNo(false),
  "cluster-bus-site": optionalText({ immutable: true }),
  "cluster-secret-users": yesOrNo(false),
  "cluster-secret-tls": enumeration("no", ["no", "accept", "yes"]),
  "cluster-require-tls": yesOrNo(false),
  "cluster-tls-names": optionalText(),
  "cluster-shared-users": yesOrNo(false),
  "cluster-replica-validity-factor": integer(10, natural, "count", {
    alias: "cluster-slave-validity-factor",
  }),
  "cluster-migration-barrier": integer(1, natural, "count"),
  "cluster-allow-replica-migration": yesOrNo(true),
  "cluster-require-full-coverage": yesOrNo(true),
  "cluster-witness": yesOrNo(false, { immutable: true }),
  "cluster-keeper-paused": yesOrNo(false),
  "cluster-compare-data": yesOrNo(true),
  "cluster-durable": yesOrNo(false),
  "cluster-durable-stale-reads": yesOrNo(false),
  "cluster-replicas-vote": enumeration("auto", ["auto", "yes", "no"]),
  "cluster-failover-on-shutdown": yesOrNo(false),
  "cluster-replica-no-failover": yesOrNo(false, { alias: "cluster-slave-no-failover" }),
  "cluster-allow-reads-when-down": yesOrNo(false),
  "cluster-allow-pubsubshard-when-down": yesOrNo(true),
  "cluster-slot-stats-enabled": slotMeasures(),
  "cluster-link-sendbuf-limit": memory(0, unsigned64),
  "cluster-announce-hostname": optionalText({
    schema: textWhere(
      [(name) => name.length <= HOST_NAME_LENGTH_MAX, "hostname-length"],
      [isAnnouncedName, "hostname-characters"],
    ),
  }),
  "cluster-preferred-endpoint-type": enumeration("ip", ["ip", "hostname", "unknown-endpoint"]),
  "cluster-announce-ip": optionalText({
    schema: textWhere([isAddressText, "announced-address"]),
  }),
  "cluster-announce-client-ipv4": optionalText({
    schema: textWhere([(address) => address === "" || isIpv4(address), "ipv4-address"]),
  }),
  "cluster-announce-client-ipv6": optionalText({
    schema: textWhere([(address) => address === "" || isIpv6(address), "ipv6-address"]),
  }),
  "cluster-announce-client-port": integer(0, portNumber, "port"),
  "cluster-announce-client-tls-port": integer(0, portNumber, "port"),
  "cluster-internal-networks": optionalText({
    schema: textWhere([(list) => parseNetworks(list) !== null, "networks"]),
  }),
  "cluster-announce-port": integer(0, portNumber, "port"),
  "cluster-announce-tls-port": integer(0, portNumber, "port"),
  "cluster-announce-bus-port": integer(0, portNumber, "port"),
};
