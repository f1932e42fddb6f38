/** Writes the text format of Prometheus, version 0.0.4. */
import { printableUnicode } from "../../base/text/printable.ts";

export const expositionType = "text/plain; version=0.0.4; charset=utf-8";

export type MetricType = "gauge" | "counter" | "summary";

/** Adds a sample. `labels` comes from `labelsOf`. A summary's `suffix` is `_sum` or `_count`. */
export type AddSample = (value: number, labels?: string, suffix?: string) => void;

export interface MetricDefinition {
  readonly type: MetricType;
  readonly help: string;
  readonly labels: readonly string[];
}

/** Adds a sample, with a value for each label of the metric's definition. */
export type AddDefinedSample = (value: number, ...labelValues: string[]) => void;

export function gauge(help: string, ...labels: string[]): MetricDefinition {
  return { type: "gauge", help, labels };
}

export function counter(help: string, ...labels: string[]): MetricDefinition {
  return { type: "counter", help, labels };
}

/** Collects samples in any order. The format needs those of each metric together, after its description. */
export class Exposition {
  private readonly families: string[][] = [];

  /** Declares a metric, once for each name. Without samples it is left out. */
  metric(type: MetricType, name: string, help: string): AddSample {
    const lines = [`# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`];
    this.families.push(lines);
    return (value, labels = "", suffix = "") => {
      if (Number.isFinite(value)) lines.push(`${name}${suffix}${labels} ${value}\n`);
    };
  }

  defined(name: string, { type, help, labels }: MetricDefinition): AddDefinedSample {
    const add = this.metric(type, name, help);
    return (value, ...labelValues) => {
      const pairs = labels.map((label, index) => [label, labelValues[index]]);
      add(value, pairs.length === 0 ? "" : labelsOf(Object.fromEntries(pairs)));
    };
  }

  gauge(name: string, help: string): AddSample {
    return this.metric("gauge", name, help);
  }

  counter(name: string, help: string): AddSample {
    return this.metric("counter", name, help);
  }

  text(): string {
    return this.families.map((lines) => (lines.length > 1 ? lines.join("") : "")).join("");
  }
}

/** The values are bytes, and may be any: scripts choose the codes of their errors. */
export function labelsOf(labels: Readonly<Record<string, string | undefined>>): string {
  const pairs = Object.entries(labels).map(([name, value = ""]) => {
    const escaped = printableUnicode(value).replace(/["\\]/g, "\\$&");
    return `${name}="${escaped}"`;
  });
  return `{${pairs.join(",")}}`;
}
