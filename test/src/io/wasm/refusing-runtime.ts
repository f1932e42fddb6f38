/** A module to preload: the runtime has no memory for Lua, or with `REFUSED=engine` for the engine. */
function refuse(): never {
  throw new RangeError("Out of memory");
}

if (process.env["REFUSED"] === "engine") WebAssembly.Memory.prototype.grow = refuse;
else Object.assign(WebAssembly, { Memory: new Proxy(WebAssembly.Memory, { construct: refuse }) });
