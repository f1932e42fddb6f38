import { AofMarks, type StreamPoint } from "../../persistence/aof-marks.ts";
import type { AofManifest } from "../../persistence/manifest.ts";
import type { BareNode } from "../bare-node.ts";
import type { AofWriter } from "./aof-writer.ts";

/** Writes the marks of `aof-marks.ts`. Only a cluster has a use for them. */
export class StreamMarks {
  /** The point of the replication stream that the loaded files reach. */
  loadedPoint: StreamPoint | undefined;
  /** The data is no longer that of this point. */
  hasNewHistory = false;
  /** Those of the current file. */
  private marks: AofMarks | undefined;

  constructor(private readonly node: BareNode) {}

  /** Called for each new file, and each new base. `bytes` is the size of the files before the current one. */
  reset({ base, increments }: AofManifest, baseSequence: number, bytes: number): void {
    if (!this.node.configuration.get("cluster-enabled")) return;
    // An RDB file shows by itself whether it is whole.
    const hasCommands = increments.length > 1 || base?.name.endsWith(".rdb") === false;
    this.marks = new AofMarks(hasCommands ? { baseSequence, bytes } : undefined);
  }

  /** Appends a mark if one is due. A primary's stream already has the `nextBytes` that will follow it. */
  write(writer: AofWriter | undefined, nextBytes = 0): void {
    const { marks } = this;
    if (writer === undefined || marks === undefined) return;
    const { replicationId, streamOffset, isReplica } = this.node.journal.stream;
    const offset = Math.max(0, streamOffset - nextBytes);
    const isUnmoved =
      nextBytes === 0 && (offset === this.keptPoint?.offset || (isReplica && offset === 0));
    const point = isUnmoved ? this.keptPoint : undefined;
    const replid = point?.replid ?? replicationId;
    const mark = marks.at(writer.endBytes, replid, point?.offset ?? offset, !isReplica);
    if (mark !== undefined) writer.append(mark);
  }

  skip(bytes: number): void {
    this.marks?.skip(bytes);
  }

  /** A new process has a new ID, and a replica counts from 0. Until the stream moves, the data is still where the files were. */
  private get keptPoint(): StreamPoint | undefined {
    return this.hasNewHistory || this.loadedPoint?.replid === "" ? undefined : this.loadedPoint;
  }
}
