/** ACL files as people save them, and as Redis 8 and Valkey 9 write them. */
import { expect, test } from "bun:test";
import { compileSelectors } from "../../../src/acl/compile.ts";
import { aclFileLines, parseAclFile } from "../../../src/acl/files.ts";
import { acceptsPassword, type User } from "../../../src/acl/user.ts";
import { bytesOf, savedForms } from "../../support/samples/saved-forms.ts";

function read(text: string) {
  const warnings: string[] = [];
  const file = parseAclFile("a.acl", text, "resetchannels", (line) => warnings.push(line));
  const users = file.ok ? file.value : new Map<string, User>();
  return { users, lines: aclFileLines(users), warnings, error: file.ok ? "" : file.error };
}

test.each(savedForms)("%s gives the same users", (_, save) => {
  const clean = bytesOf("user default off ~it's\n# ours\nuser ann on >o'ä ~a* (+get ~b*) +set\n");
  const { lines } = read(clean);
  expect(lines).toHaveLength(2);
  expect(read(save(clean))).toMatchObject({ lines, warnings: [], error: "" });
});

test.each([
  [bytesOf("“hunter2”"), "typographic quotes"],
  [bytesOf("hunter2\u00a0~*"), "no-break space"],
  ["my\thunter2", "tab"],
])("the password %j keeps its meaning, with a warning", (password, cause) => {
  const { users, warnings } = read(`\nuser ann on >${password} +get\n`);
  expect(acceptsPassword(users.get("ann"), password)).toBe(true);
  expect(warnings).toEqual([expect.stringMatching(new RegExp(`line 2 of a.acl .*${cause}`))]);
  expect(warnings[0]).not.toContain("hunter2");
});

test.each([
  ["on >hunter2 # ours", "comment after the value"],
  ["on >hunter2 //ours", "comment after the value"],
  ["on “>hunter2”", "typographic quotes"],
  ["on +get\u00a0>hunter2", "no-break space"],
  ["on +@all –flushall", "typographic dash"],
  ["on +@all -flushal", "Unknown command"],
  ["on +@all -@jsno", "Unknown command"],
  ["on >hunter2 db=1,-2 +@all", "database ID is out of range"],
  ["on alldbs (~* DB=1, +get)", "Syntax error"],
])("%j is refused with its cause", (rules, cause) => {
  const { error } = read(bytesOf(`\nuser ann ${rules}\n`));
  expect(error).toMatch(new RegExp(`^a.acl:2: .*${cause}`));
  expect(error).not.toContain("hunter2");
});

test("rules of later servers are kept, and change nothing else", () => {
  const later =
    "-arset +@cuckoo -@array +cf.add +bf.foo +ts.foo -ts.add|k +json.foo +ft.config|get -acl|roles +hotkeys|start +vadd";
  const line = (more: string, databases = "") =>
    `user ann on sanitize-payload ~* &* ${databases}-@all +@hash ${more}(~a resetchannels ${databases}-@all +get)`;
  const theirs = read(line(`${later} `, "alldbs "));
  expect(theirs.lines).toEqual([line(`${later} `)]);
  const compiled = ({ users }: typeof theirs) => compileSelectors(users.get("ann")!.selectors);
  expect(compiled(theirs)).toEqual(compiled(read(line(""))));
});

test("a file without users loads, with a warning", () => {
  for (const text of ["", "\r\n", "# user ann on\n"])
    expect(read(text)).toMatchObject({
      error: "",
      warnings: [expect.stringContaining("no users")],
    });
});

test("patterns that are written as a list get a warning", () => {
  const warnings = (rules: string) => read(`user ann on ${rules}\n`).warnings.join();
  for (const rules of ["~a:*,~b:*", "~a:*,b:*", "~a, ~b", "&a;&b", "(%R~a,%W~b +get)", "~*,+@all"])
    expect(warnings(rules)).toMatch(/line 1 .*Only spaces separate/);
  for (const rules of ["~cn=a,dc=b", "~a*\\,b", ">a*,~b"]) expect(warnings(rules)).toBe("");
});
