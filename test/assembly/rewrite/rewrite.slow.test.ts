/** Snapshots in the form of commands, during random writes. */

import { SnapshotForm } from "../../../assembly/abi.ts";
import { effort } from "../../support/effort.ts";
import { testSnapshots } from "../../support/engine/snapshot-model.ts";

await testSnapshots(SnapshotForm.Commands, 9, effort(10, 12));
