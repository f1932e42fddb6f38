/** Snapshots in the form of RDB files, during random writes. */

import { SnapshotForm } from "../../../assembly/abi.ts";
import { effort } from "../../support/effort.ts";
import { testSnapshots } from "../../support/engine/snapshot-model.ts";

await testSnapshots(SnapshotForm.Rdb, 1, effort(2, 8));
