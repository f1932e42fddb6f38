/** Snapshots in the form of commands, during random writes. */

import { SnapshotForm } from "../../../assembly/abi.ts";
import { testSnapshots } from "../../support/engine/snapshot-model.ts";

await testSnapshots(SnapshotForm.Commands, 9, 12);
