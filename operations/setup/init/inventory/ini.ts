/** An inventory in Ansible's INI format. Pure. */
import type { InventoryPlace } from "./limits";
import { errorAt } from "./model";
import type { InventoryBuilder, AnsibleVariables } from "./model";
import { splitShellWords } from "./shellWords";

const SECTION = /^\[([^:\]\s]+)(?::(\w+))?\]\s*(?:#.*)?$/;

/** Adds the hosts, groups and variables of the file to `groups`. */
export function parseIniInventory(text: string, file: string, groups: InventoryBuilder): void {
  let group = "ungrouped";
  let kind = "hosts";
  // As in Ansible, the rest of this file may declare these groups, but a later file may not.
  const used: { name: string; at: InventoryPlace }[] = [];
  for (const [index, whole] of text.split(/\r\n?|\n/).entries()) {
    const line = whole.trim();
    const at = { file, line: index + 1 };
    if (/^([#;]|$)/.test(line)) continue;
    const [, name, suffix = "hosts"] = SECTION.exec(line) ?? [];
    if (name !== undefined && ["hosts", "vars", "children"].includes(suffix)) {
      group = name;
      kind = suffix;
      if (kind === "vars") used.push({ name, at });
      else groups.declare(name, at);
    } else if (name !== undefined || /^\[.*\]$/.test(line)) {
      const remedy = "Write [GROUP], [GROUP:vars] or [GROUP:children].";
      throw errorAt(at, "the section is not valid", remedy);
    } else if (kind === "vars") {
      groups.addVariables(group, variablesOf([line], at));
    } else if (kind === "children") {
      const [, child] = /^([^:\]\s]+)\s*(?:#.*)?$/.exec(line) ?? [];
      if (child === undefined) throw errorAt(at, "this is not a group", "Write one on each line.");
      used.push({ name: child, at });
      groups.addChild(group, child, at);
    } else {
      const [pattern, ...words] = splitShellWords(line) ?? [];
      if (pattern === undefined || /:$|^---$/.test(pattern)) {
        const remedy = "Write HOST NAME=VALUE ..., and close each quote. Call a YAML file *.yaml.";
        throw errorAt(at, "this is not a host", remedy);
      }
      groups.addHosts(group, pattern, variablesOf(words, at), at);
    }
  }
  const unknown = used.find(({ name }) => !groups.isDeclared(name));
  if (unknown !== undefined) {
    const remedy = "Correct its name, or add a section [GROUP] for it to this file.";
    throw errorAt(unknown.at, "this group is not defined", remedy);
  }
}

function variablesOf(assignments: readonly string[], at: InventoryPlace): AnsibleVariables {
  return new Map(
    assignments.map((assignment) => {
      const equals = assignment.indexOf("=");
      if (equals < 1) throw errorAt(at, "a variable has no value", "Write NAME=VALUE.");
      const name = assignment.slice(0, equals).trim();
      const value = assignment.slice(equals + 1).trim();
      // Ansible reads a value as a literal of Python if it is one. Only that may have a comment.
      const [, single, double, number] =
        /^(?:'([^']*)'|"([^"]*)"|(\d+))\s*(?:#.*)?$/.exec(value) ?? [];
      return [name, { at, text: single ?? double ?? number ?? value }];
    }),
  );
}
