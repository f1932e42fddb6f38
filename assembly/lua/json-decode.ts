/**
 * `cjson.decode`, with the same results and errors as Lua CJSON 2.1.0, which Redis bundles. A function that returns
 * false has pushed an error message onto the Lua stack.
 */
import { JsonOption, LuaName } from "../lua-abi";
import {
  LuaState,
  lua_checkstack,
  lua_createtable,
  lua_pushboolean,
  lua_rawset,
  lua_rawseti,
  lua_setmetatable,
} from "./api";
import { stringAt } from "./arguments";
import { fail, pushMessage } from "./errors";
import { beginJsonCall, jsonOption } from "./json-options";
import {
  at,
  beginTokens,
  nextToken,
  pushToken,
  Token,
  token,
  tokenName,
  tokenStart,
} from "./json-tokens";
import { raise } from "./jumps";
import { Char } from "./marks";
import { Level } from "./nesting";
import { pushName } from "./values";

let source: usize = 0;

export function jsonDecode(state: LuaState): i32 {
  beginJsonCall(state);
  const given = stringAt(state, 1);
  source = given.text;
  if (given.length >= 2 && (load<u8>(source) == 0 || load<u8>(source, 1) == 0)) {
    fail(state, "JSON parser does not support UTF-16 or UTF-32");
  }
  beginTokens(source);
  nextToken();
  return pushValue(state) && expect(state, Token.End, "the end") ? 1 : raise(state);
}

function refuse(state: LuaState, expected: string): bool {
  const place = <i64>(tokenStart - source) + 1;
  pushMessage(state, "Expected $ but found $ at character #", place, expected, tokenName());
  return false;
}

function expect(state: LuaState, expected: i32, name: string): bool {
  return token == expected || refuse(state, name);
}

/** Pushes the value that begins with the current token, and reads the token after it. */
function pushValue(state: LuaState): bool {
  let depth = 0;
  while (true) {
    if (depth > 0 && !Level.at(depth).isArray && !pushKey(state)) return false;
    if (token == Char.OpenBrace || token == Char.OpenBracket) {
      const isArray = token == Char.OpenBracket;
      descend(state, ++depth, isArray);
      if (token != closingMark(isArray)) continue;
      depth--;
    } else if (!pushToken(state)) return refuse(state, "value");
    // A value is complete. If it is the last one of its table, so is that.
    for (nextToken(); depth > 0; nextToken()) {
      const level = Level.at(depth);
      if (level.isArray) lua_rawseti(state, -2, ++level.done);
      else lua_rawset(state, -3);
      if (token == Char.Comma) break;
      const expected = level.isArray ? "comma or array end" : "comma or object end";
      if (!expect(state, closingMark(level.isArray), expected)) return false;
      depth--;
    }
    if (depth == 0) return true;
    nextToken();
  }
}

function closingMark(isArray: bool): i32 {
  return isArray ? Char.CloseBracket : Char.CloseBrace;
}

function pushKey(state: LuaState): bool {
  if (!expect(state, Token.String, "object key string")) return false;
  pushToken(state);
  nextToken();
  if (!expect(state, Char.Colon, "colon")) return false;
  nextToken();
  return true;
}

/** Pushes an empty table, and reads the first token in it. */
function descend(state: LuaState, depth: i32, isArray: bool): void {
  const isMarked = isArray && jsonOption(JsonOption.MarksArrays) != 0;
  const places = isArray ? (isMarked ? 4 : 2) : 3;
  if (depth > jsonOption(JsonOption.DecodeDepthMax) || lua_checkstack(state, places) == 0) {
    fail(state, "Found too many nested data structures (#) at character #", depth, at - source);
  }
  Level.begin(depth, isArray);
  lua_createtable(state, 0, 0);
  if (isMarked) markAsArray(state);
  nextToken();
}

/** Each array gets a metatable of its own. In a shared one, a script could leave something for the next. */
function markAsArray(state: LuaState): void {
  lua_createtable(state, 0, 1);
  pushName(state, LuaName.JsonArray);
  lua_pushboolean(state, true);
  lua_rawset(state, -3);
  lua_setmetatable(state, -2);
}
