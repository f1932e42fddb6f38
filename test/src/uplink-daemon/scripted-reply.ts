/** Returns the reply that a value stands for. A text that begins with a word in capitals is an error. */
export const replyOf = (value) => {
  if (Array.isArray(value)) return { type: "array", text: "", items: value.map(replyOf) };
  if (typeof value === "number") return { type: "integer", text: `${value}`, items: [] };
  return value && { type: /^[A-Z]+ /.test(value) ? "error" : "string", text: value, items: [] };
};
