/** Debian's job queues, with their default settings. Each finds its server through the environment. */
import { join } from "node:path";

export interface QueueSystem {
  readonly name: string;
  readonly debianPackage: string;
  /** Exists if the package is installed. */
  readonly installedFile: string;
  readonly producer: readonly string[];
  readonly worker: readonly string[];
  /** The list of the jobs that wait. */
  readonly queueKey: string;
  /** Commands that count the jobs that were interrupted, but which the system still knows. */
  readonly countsOfKept: readonly (readonly string[])[];
  /** The worker ends if it loses the connection while it waits for certain replies, with any server. */
  readonly endsOnLostReply?: true;
}

const PYTHON = "/usr/bin/python3";
const own = (name: string): string => join(import.meta.dir, name);

export const queueSystems: readonly QueueSystem[] = [
  {
    name: "Sidekiq",
    debianPackage: "ruby-sidekiq",
    installedFile: "/usr/bin/sidekiq",
    producer: ["/usr/bin/ruby", own("sidekiq_jobs.rb")],
    worker: ["/usr/bin/sidekiq", "--require", own("sidekiq_jobs.rb")],
    queueKey: "queue:default",
    countsOfKept: [["ZCARD", "retry"]],
  },
  {
    name: "Celery",
    debianPackage: "python3-celery",
    installedFile: "/usr/lib/python3/dist-packages/celery",
    producer: [PYTHON, own("celery_jobs.py")],
    worker: [PYTHON, "-m", "celery", "--app", "celery_jobs", "worker"],
    queueKey: "celery",
    countsOfKept: [["HLEN", "unacked"]],
  },
  {
    name: "RQ",
    debianPackage: "python3-rq",
    installedFile: "/usr/bin/rq",
    producer: [PYTHON, own("rq_jobs.py")],
    worker: [PYTHON, "/usr/bin/rq", "worker"],
    endsOnLostReply: true,
    queueKey: "rq:queue:default",
    countsOfKept: [
      ["ZCARD", "rq:wip:default"],
      ["ZCARD", "rq:failed:default"],
    ],
  },
];

export function environmentFor(port: number, doneFile: string): Record<string, string | undefined> {
  const url = `redis://127.0.0.1:${port}/0`;
  return {
    ...process.env,
    REDIS_URL: url,
    RQ_REDIS_URL: url,
    DONE_FILE: doneFile,
    PYTHONPATH: import.meta.dir,
    PYTHONDONTWRITEBYTECODE: "1",
  };
}
