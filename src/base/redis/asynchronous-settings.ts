/** The settings by which an operator prefers speed or availability to durable writes. Used by boxes and nodes. */

const choices = {
  appendfsync: /^(?:everysec|no)$/i,
  appendonly: /^no$/i,
  "maxmemory-policy": /^allkeys-/i,
  "cluster-replica-validity-factor": /^0$/,
};

export const asynchronousDirectives = Object.keys(choices) as readonly (keyof typeof choices)[];

/** Returns true if a site with this setting does not become durable by itself. */
export function choosesAsynchronous(name: string, value: string): boolean {
  return asynchronousDirectives.some((each) => each === name && choices[each].test(value));
}
