import { join } from "node:path";
import { Command, InvalidArgumentError } from "commander";
import { repositoryRoot } from "../../../tools/repository-root.ts";
import { countOption } from "../shared/numbers.ts";
import { FLAGS, memoryLimitOption, OUT, SERVER, type ComparisonValues } from "../shared/options.ts";
import { KEYS } from "./axes/keys.ts";
import { LARGEST } from "./axes/largest.ts";
import { LEASES } from "./axes/leases.ts";
import { MEMBERS } from "./axes/members.ts";
import { SIZE } from "./axes/size.ts";
import { WATCHERS } from "./axes/watchers.ts";
import type { Axis } from "./axis.ts";

/** What each axis's points count. */
const POINTS = new Map([
  [KEYS, "keys with values of 256 bytes"],
  [SIZE, "GB of 10 KiB values, with snapshot, restore and catch-up"],
  [LARGEST, "GB of 10 KiB values, on Kvorum only"],
  [LEASES, "leases"],
  [WATCHERS, "watchers of keys, and of ranges"],
  [MEMBERS, "members"],
]);
const AXES = [...POINTS.keys()];

const DESCRIPTION = `Measures how costs grow along six axes, first on Kvorum and then on etcd 3.7. Each axis has an option that sets its points,
the values to measure at.

Each axis writes growth-AXIS.json and .md after every step, and .svg at its end if it has several points. --without-etcd and
--memory-limit add a suffix to these names. Without --out, the charts go to docs/performance. The stores are kept under TMPDIR.

If etcd fails or lacks disk space at a point, the report says so, and etcd continues with a fresh store. If Kvorum fails, its axis
ends, the other axes still run, and the exit status is 1.`;

interface Values extends ComparisonValues {
  readonly only?: readonly Axis[];
  readonly seconds: number;
  readonly withoutEtcd?: true;
  readonly memoryLimit?: number;
  readonly redraw?: true;
}

export interface Options {
  readonly axes: readonly { readonly axis: Axis; readonly points: readonly number[] }[];
  readonly seconds: number;
  readonly hasEtcd: boolean;
  /** Kvorum's name or path, followed by its flags. */
  readonly server: string;
  readonly memoryLimitMib: number | undefined;
  readonly resultFolder: string;
  readonly chartFolder: string;
  readonly isRedraw: boolean;
}

/** Declares the subcommand and its options. */
export function growthCommand(): Command {
  const command = new Command("growth")
    .summary("how costs grow with keys, bytes, leases, watchers and members")
    .description(DESCRIPTION);
  for (const [axis, description] of POINTS) {
    const defaults = axis === LARGEST ? "half of the free disk, at most 100" : axis.defaultPoints().join();
    command.option(`--${axis.name} <n,n>`, `${description} (default: ${defaults})`, (text) => parsePoints(axis, text));
  }
  return command
    .option("--only <axis,axis>", "only these axes", (text) => text.split(",").map(findAxis))
    .addOption(countOption("--seconds <n>", "length of each timed step", 3))
    .option("--without-etcd", "measure only Kvorum")
    .option("--redraw", "measure nothing, and write the Markdown and the charts again from the saved JSON")
    .addOption(memoryLimitOption("of each Kvorum member and restore"))
    .addOption(SERVER)
    .addOption(FLAGS)
    .addOption(OUT);
}

export function readOptions(command: Command): Options {
  const values = command.opts<Values>();
  const points = command.opts<Partial<Record<string, readonly number[]>>>();
  return {
    axes: (values.only ?? AXES).map((axis) => ({ axis, points: points[axis.name] ?? axis.defaultPoints() })),
    seconds: values.seconds,
    hasEtcd: !values.withoutEtcd,
    server: `${values.server} ${values.flags}`,
    memoryLimitMib: values.memoryLimit,
    resultFolder: values.out,
    chartFolder: command.getOptionValueSource("out") === "cli" ? values.out : join(repositoryRoot, "docs/performance"),
    isRedraw: values.redraw ?? false,
  };
}

function findAxis(name: string): Axis {
  const axis = AXES.find((candidate) => candidate.name === name);
  if (!axis) throw new InvalidArgumentError(`There is no axis "${name}". --help lists the axes.`);
  return axis;
}

function parsePoints({ minPoint }: Axis, text: string): readonly number[] {
  const points = text.split(",").map(Number);
  const [kind, isValidNumber] = Number.isInteger(minPoint)
    ? ["integers", Number.isSafeInteger]
    : ["numbers", Number.isFinite];
  if (points.every((point, index) => isValidNumber(point) && point >= minPoint && point > (points[index - 1] ?? 0)))
    return points;
  throw new InvalidArgumentError(`It must be ascending ${kind} of at least ${String(minPoint)}, separated by commas.`);
}
