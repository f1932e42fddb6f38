import { expect, test } from "bun:test";
import { Contacts } from "../../../src/keeper/contacts.ts";
import { boxesMax, callBackMs, staleNamesMs } from "../../../src/keeper/limits.ts";
import { answer, emptyReport, member } from "./sites.ts";

const list = ["a:7000", "b:7000"];
const newContacts = (): Contacts =>
  new Contacts({ list, port: 7000, isWitness: false, shape: {}, nodeTimeoutMs: 1000 });
const a = emptyReport("a");
const b = emptyReport("b");

test("a box calls its list and the members, each once", () => {
  expect(newContacts().all([member("b"), member("d")])).toEqual([...list, "d:7000"]);
});

test("a caller is called back for a while", () => {
  const contacts = newContacts();
  contacts.onCall(b, "10.0.0.9", 0);
  contacts.onAnswers([], callBackMs);
  expect(contacts.all([])).toEqual([...list, "10.0.0.9:7000"]);
  contacts.onAnswers([], callBackMs + 1);
  expect(contacts.all([])).toEqual(list);
});

test("but not if it answers under its name", () => {
  const contacts = newContacts();
  contacts.all([]);
  contacts.onCall(b, "10.0.0.9", 0);
  contacts.onAnswers([answer(b)], 0);
  contacts.onCall(b, "10.0.0.9", 0);
  expect(contacts.all([])).toEqual(list);
});

test("the callers are bounded", () => {
  const contacts = newContacts();
  for (let i = 0; i <= boxesMax; i++) contacts.onCall(emptyReport(`${i}`), `10.0.1.${i}`, 0);
  expect(contacts.all([])).toHaveLength(list.length + boxesMax);
});

test.each([
  ["its entry in the list", undefined, [answer(a), answer(b)], "a:7000"],
  ["the entry at which it answers now", "a:7000", [answer(a, "b:7000")], "b:7000"],
  ["its address, if it is not in the list", undefined, [answer(b)], "10.0.0.1:7000"],
  ["its entry, while that is not resolved", "a:7000", [answer(b)], "a:7000"],
  ["its address, if another box has its entry", "a:7000", [answer(b, "a:7000")], "10.0.0.1:7000"],
  ["its old address, while it reaches nobody", "10.0.0.8:7000", [], "10.0.0.8:7000"],
])("a box's name is %s", (_, name, answers, expected) => {
  expect(newContacts().ownName({ ...a, name }, answers)).toBe(expected);
});

test.each([
  ["a new box does not take another's name", undefined, [answer(a, "b:7000")], "10.0.0.1:7000"],
  ["a member keeps its own", "a:7000", [answer(a, "b:7000"), answer(b, "a:7000")], "a:7000"],
])("while old addresses may be cached, %s", (_, name, answers, expected) => {
  const contacts = new Contacts({ list, port: 7000, machineName: "A.example" });
  const own = { ...a, name };
  contacts.onAnswers(answers, 5);
  expect(contacts.ownName(own, answers)).toBe(expected);
  expect(contacts.ownName({ ...a, name: expected }, [answer(a)])).toBe("a:7000");
  // A clone of a machine has a wrong host name for ever.
  contacts.onAnswers(answers, 5 + staleNamesMs);
  expect(contacts.ownName(own, answers)).toBe("b:7000");
});

test("a host name that several entries have says nothing", () => {
  const list = ["atoll.a.example:7000", "atoll.b.example:7000"];
  const contacts = new Contacts({ list, port: 7000, machineName: "atoll" });
  expect(contacts.ownName({ ...a, name: undefined }, [answer(a, list[1])])).toBe(list[1]);
});
