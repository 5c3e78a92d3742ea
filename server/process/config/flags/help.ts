import { FEATURE_GATES, FEATURE_GATE_NAMES, gateStatus, STAGE_GATES } from "./feature-gates.ts";
import { OPTION_GROUPS } from "./options.ts";
import type { Option } from "./option.ts";

/** The usage text, which is also printed after a command-line syntax error. */
export const USAGE = `Usage:

  etcd [flags]
    Start a member. Every flag has an environment variable, such as ETCD_DATA_DIR for --data-dir.

  etcd --config-file FILE
    Start a member with the settings in a YAML or JSON file. Other flags and environment variables are ignored,
    except --compatibility, --convert-etcd-data and --check-data-dir.

  etcd --version
    Print the version.

  etcd -h | --help
    List all flags.
`;

const STATUS_NOTES = { works: "", ignored: " (Accepted, but has no effect.)" } as const;

/** Returns the text of `--help`: the usage, followed by the flags and their defaults, grouped by topic. */
export function helpText(): string {
  const groups = OPTION_GROUPS.map(({ title, options }) => `${title}:\n${options.map(flagHelp).join("")}`);
  return `${USAGE}\n${groups.join("\n")}`;
}

/** Returns a flag's help text, with a note if the flag is ignored. */
export function describeOption(option: Option): string {
  return option.help + STATUS_NOTES[option.status];
}

function flagHelp(option: Option): string {
  const lines = [`  --${option.name} '${option.defaultShown ?? option.default}'`, `    ${describeOption(option)}`];
  if (option.kind === "feature-gates") lines.push(...gateLines());
  return `${lines.join("\n")}\n`;
}

function gateLines(): readonly string[] {
  const gates = FEATURE_GATE_NAMES.map((name) => {
    const gate = FEATURE_GATES[name];
    return `      ${name} (${gate.stage}, ${gate.default}): ${gate.help}${STATUS_NOTES[gateStatus(name)]}`;
  });
  const stages = Object.entries(STAGE_GATES).map(
    ([name, stage]) => `      ${name}: Sets every ${stage} gate that is not set by name.`,
  );
  return [...gates, ...stages];
}
