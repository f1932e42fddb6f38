/** The causes that the boxes and nodes of a site find, and the groups in which a centre learns of them. */
import { boxCauses } from "./box-causes.ts";
import { nodeCauses } from "./node-causes.ts";
import { outageCauses } from "./outage-causes.ts";
import { smallCauses } from "./small-causes.ts";

export const siteCauses = { ...outageCauses, ...boxCauses, ...nodeCauses, ...smallCauses };

/** The summaries of those groups that are not also the code of a finding. */
export const siteGroups = {
  "box-missing": "a box or a node does not answer",
  "box-disk": "a disk is full or failing",
  "box-memory": "a node is short of memory",
  "box-clock": "a clock is wrong",
  "box-link": "a link between boxes is broken",
  "few-copies": "there are too few copies",
  "few-votes": "the loss of a box would leave too few votes for a failover",
  "box-settings": "the nodes' settings differ",
  backup: "the backups need attention",
} as const;
