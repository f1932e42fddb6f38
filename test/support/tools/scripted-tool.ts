/** Runs the cluster tool against scripted fake nodes, and records what it prints. */

import type { ClusterTool, Level } from "../../../src/cli/cluster/manager/tool.ts";
import { ManagedNode } from "../../../src/remote/managed-node.ts";

export class ScriptedTool implements ClusterTool {
  readonly nodes: ManagedNode[];
  text = "";

  constructor(
    count: number,
    private readonly script: (node: ManagedNode) => string = () => "",
  ) {
    this.nodes = Array.from({ length: count }, (_, at) =>
      Object.assign(new ManagedNode("127.0.0.1", 7000 + at), { id: `id${at}` }),
    );
  }

  readonly call = async (): Promise<string> => "OK";
  readonly tryCall = this.call;
  readonly view = async (node: ManagedNode): Promise<string> => this.script(node);
  readonly log = (_: Level, text: string): void => this.print(text);
  readonly report = (problem: string): void => this.print(problem);
  readonly giveUp = this.report;

  print(text: string): void {
    this.text += text;
  }
}
