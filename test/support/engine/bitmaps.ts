/** Errors of the bitmap commands. */

export const OFFSET = { error: "ERR bit offset is not an integer or out of range" };
export const SYNTAX = { error: "ERR syntax error" };
export const NUMBER = { error: "ERR value is not an integer or out of range" };
