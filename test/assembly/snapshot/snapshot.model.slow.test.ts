/** Snapshots in the form of RDB files, during random writes. */

import { SnapshotForm } from "../../../assembly/abi.ts";
import { testSnapshots } from "../../support/engine/snapshot-model.ts";
import { effort, orSoak } from "../../support/run/effort.ts";

// Seeds 3, 5 and 6 also swap or flush databases.
await testSnapshots(SnapshotForm.Rdb, 1, effort(2, orSoak(6, 8)));
