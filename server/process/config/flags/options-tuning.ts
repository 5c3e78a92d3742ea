import type { Option } from "./option.ts";

/** Flags for the intervals and limits of background work and checks. */
export const TUNING_OPTIONS = [
  {
    name: "corrupt-check-time",
    kind: "duration",
    default: "0s",
    status: "works",
    help: "Interval between corruption checks, which compare the hashes of all members' data. 0 disables the checks.",
  },
  {
    name: "compact-hash-check-time",
    kind: "duration",
    default: "1m",
    status: "works",
    help: "Interval between comparisons of the members' compaction hashes. Requires the feature gate CompactHashCheck.",
  },
  {
    name: "compaction-batch-limit",
    kind: "int",
    default: "1000",
    status: "works",
    help: "Maximum number of revisions that one compaction batch deletes.",
  },
  {
    name: "compaction-sleep-interval",
    kind: "duration",
    default: "10ms",
    status: "works",
    help: "Pause between compaction batches.",
  },
  {
    name: "watch-progress-notify-interval",
    kind: "duration",
    default: "10m",
    status: "works",
    help: "Interval between progress notifications for watchers that request them.",
  },
  {
    name: "warning-apply-duration",
    kind: "duration",
    default: "100ms",
    status: "works",
    help: "Log a warning for an entry that takes longer than this to apply.",
  },
  {
    name: "bootstrap-defrag-threshold-megabytes",
    kind: "uint",
    default: "0",
    status: "works",
    help: "Defragment at startup if that frees at least this many megabytes. 0 disables it.",
  },
  {
    name: "downgrade-check-time",
    kind: "duration",
    default: "5s",
    status: "ignored",
    help:
      "Interval between checks of a downgrade in progress. Kvorum checks " +
      "every 4 s, together with the members' versions.",
  },
] as const satisfies readonly Option[];

/** Flags that can cause data loss. */
export const UNSAFE_OPTIONS = [
  {
    name: "force-new-cluster",
    kind: "bool",
    default: "false",
    status: "works",
    help: "Start a new one-member cluster from this member's data, and remove all other members from it.",
  },
  {
    name: "unsafe-no-fsync",
    kind: "bool",
    default: "false",
    status: "works",
    help: "Do not sync writes to disk. A power failure can then lose acknowledged writes.",
  },
] as const satisfies readonly Option[];

/** Flags that control the program itself instead of configuring a member. */
export const GENERAL_OPTIONS = [
  {
    name: "config-file",
    kind: "string",
    default: "",
    status: "works",
    help:
      "YAML or JSON file whose keys are flag names. If set, all other flags and environment variables are ignored, " +
      "except --compatibility, --convert-etcd-data and --check-data-dir.",
  },
  { name: "version", kind: "bool", default: "false", status: "works", help: "Print the version and exit." },
] as const satisfies readonly Option[];
