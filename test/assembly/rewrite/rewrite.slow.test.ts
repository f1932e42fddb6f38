/** Snapshots in the form of commands, during random writes. */

import { SnapshotForm } from "../../../assembly/abi.ts";
import { testSnapshots } from "../../support/engine/snapshot-model.ts";
import { orSoak } from "../../support/run/effort.ts";

await testSnapshots(SnapshotForm.Commands, 9, orSoak(10, 12));
