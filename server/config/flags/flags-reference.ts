import { FEATURE_GATES, FEATURE_GATE_NAMES, gateStatus } from "./feature-gates.ts";
import { shownDefault } from "./help.ts";
import { OPTION_GROUPS } from "./options.ts";
import type { OptionGroup } from "./options.ts";
import type { Option } from "./option.ts";

const INTRODUCTION = `# Server flags

<!-- Generated from server/config by \`npm run generate\`. -->

The server accepts the flags of etcd 3.7 and the \`--experimental-*\` flags of etcd 3.6. A flag has the same effect as in etcd,
unless it is marked as **ignored**. \`--discovery\` and \`--discovery-proxy\` require \`--compatibility=3.6\`.

## Ways to set a flag

**Command line.** \`--name=value\`, \`--name value\` and the same forms with a single dash are equivalent. A boolean flag takes a
value only after \`=\`, as in \`--pre-vote=false\`. If a flag is repeated, the last value wins. Durations look like \`100ms\`,
\`1m30s\` or \`2h\`.

**Environment.** Each flag has an environment variable, such as \`ETCD_INITIAL_ADVERTISE_PEER_URLS\`. If a flag is set both
there and on the command line, the server refuses to start.

**Configuration file.** \`--config-file\` or \`ETCD_CONFIG_FILE\` names a YAML or JSON file. The server then ignores all other flags
and environment variables, apart from \`--compatibility\`, \`--convert-etcd-data\` and \`--check-data-dir\`. The keys of the file are the flag names, with these exceptions:

- TLS settings go under \`client-transport-security\` and \`peer-transport-security\`, without the \`peer-\` prefix.
- Settings for v3 discovery go under \`discovery-config\`, which has the keys \`token\` and \`client\`. \`client\` contains \`endpoints\`,
  the timeouts in nanoseconds, \`secure\` (\`cert\`, \`key\`, \`cacert\`, \`insecure-transport\`, \`insecure-skip-tls-verify\`) and \`auth\`
  (\`username\`, \`password\`). As in etcd, \`server-name\` under \`secure\` has no effect, so the certificate must be valid for the
  endpoint's host.

Kvorum parses the file as etcd does. The file may be UTF-8, or UTF-16 with a byte-order mark. Keys are case-insensitive, and
if a key is repeated, the last value wins. Booleans and numbers follow YAML 1.1: \`yes\`, \`no\`, \`on\`, \`off\`, \`y\` and \`n\` are
booleans, and \`010\` is octal. Unlike etcd, Kvorum rejects two spellings of one key, and settings in a second YAML document.
`;

/** Returns the manual's reference page for the server's flags and feature gates, in Markdown. */
export function flagsReference(): string {
  return [INTRODUCTION, ...OPTION_GROUPS.map(groupSection), gatesSection()].join("\n");
}

function groupSection({ title, options }: OptionGroup): string {
  return `## ${title}\n\n${markdownTable(["Flag", "Default", "Description"], options.map(flagRow))}`;
}

function flagRow(option: Option): readonly string[] {
  const defaultText = shownDefault(option);
  return [
    `\`--${option.name}\``,
    defaultText === "" ? "" : `\`${defaultText}\``,
    option.status === "ignored" ? `**Ignored.** ${option.help}` : option.help,
  ];
}

function gatesSection(): string {
  const rows = FEATURE_GATE_NAMES.map((name) => {
    const gate = FEATURE_GATES[name];
    return [`\`${name}\``, gate.stage, `\`${gate.default}\``, gateStatus(name), gate.help];
  });
  const note =
    "`--feature-gates` also accepts `AllAlpha` and `AllBeta`. They set every gate of their stage that is not set by name.\n";
  return `## Feature gates\n\n${note}\n${markdownTable(["Gate", "Stage", "Default", "Status", "Description"], rows)}`;
}

/** Renders a Markdown table. It pads the columns as the repository's code formatter would. */
function markdownTable(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = headings.map((title, column) =>
    Math.max(3, title.length, ...rows.map((cells) => cells[column]?.length ?? 0)),
  );
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(" | ")} |\n`;
  return line(headings) + line(widths.map((width) => "-".repeat(width))) + rows.map(line).join("");
}
