import { join } from "node:path";
import { parseArgs } from "node:util";
import { repositoryRoot } from "../../../tools/repository-root.ts";
import { SERVER_HELP } from "../../support/members/server-binary.ts";
import { positiveInteger } from "../shared/command.ts";
import { KEYS } from "./axes/keys.ts";
import { LARGEST } from "./axes/largest.ts";
import { LEASES } from "./axes/leases.ts";
import { MEMBERS } from "./axes/members.ts";
import { SIZE } from "./axes/size.ts";
import { WATCHERS } from "./axes/watchers.ts";
import type { Axis } from "./axis.ts";

const AXES: readonly Axis[] = [KEYS, SIZE, LARGEST, LEASES, WATCHERS, MEMBERS];

const HELP = `npm run bench -- growth [options]

Measures how costs grow along six axes, first on Kvorum and then on etcd 3.7. Each axis has an option that sets its points, the values to measure at:

  --keys N,N        keys with values of 256 bytes (default ${KEYS.defaultPoints().join()})
  --size N,N        GB of 10 KiB values, with snapshot, restore and catch-up (default ${SIZE.defaultPoints().join()})
  --largest N,N     GB of 10 KiB values, on Kvorum only (default half of the free disk, at most 100)
  --leases N,N      leases (default ${LEASES.defaultPoints().join()})
  --watchers N,N    watchers of keys, and of ranges (default ${WATCHERS.defaultPoints().join()})
  --members N,N     members (default ${MEMBERS.defaultPoints().join()})

  --only AXIS,AXIS  only these axes
  --seconds N       length of each timed step (default 3)
  --without-etcd    measure only Kvorum
  --server NAME     ${SERVER_HELP}
  --flags=FLAGS     extra flags for that server
  --memory-limit N  run each Kvorum member and restore in a cgroup of N MiB, page cache included. Needs cgroup v1 and root
  --out FOLDER      where to write all files (default test/bench/results, and docs/performance for the charts)
  --redraw          measure nothing, and write the Markdown and the charts again from the saved JSON

Each axis writes growth-AXIS.json and .md after every step, and .svg at its end if it has several points. --without-etcd and
--memory-limit add a suffix to these names. The stores are kept under TMPDIR.

If etcd fails or lacks disk space at a point, the report says so, and etcd continues with a fresh store. If Kvorum fails, its axis
ends, the other axes still run, and the exit status is 1.
`;

const OPTIONS = {
  ...Object.fromEntries(AXES.map(({ name }) => [name, { type: "string" } as const])),
  only: { type: "string" },
  seconds: { type: "string", default: "3" },
  "without-etcd": { type: "boolean", default: false },
  server: { type: "string", default: "kvorum" },
  flags: { type: "string", default: "" },
  "memory-limit": { type: "string" },
  out: { type: "string" },
  redraw: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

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

/** Parses the arguments after "growth". With --help, it prints the help text and exits the process. */
export function parseOptions(args: readonly string[]): Options {
  const { values } = parseArgs({ args: [...args], options: OPTIONS });
  if (values.help) {
    console.log(HELP);
    process.exit(0);
  }
  const byName: Readonly<Record<string, unknown>> = values;
  const limit = values["memory-limit"];
  return {
    axes: (values.only?.split(",").map(findAxis) ?? AXES).map((axis) => ({
      axis,
      points: parsePoints(axis, byName[axis.name]),
    })),
    seconds: positiveInteger("seconds", values.seconds),
    hasEtcd: !values["without-etcd"],
    server: `${values.server} ${values.flags}`,
    memoryLimitMib: limit === undefined ? undefined : positiveInteger("memory-limit", limit),
    resultFolder: values.out ?? join(repositoryRoot, "test/bench/results"),
    chartFolder: values.out ?? join(repositoryRoot, "docs/performance"),
    isRedraw: values.redraw,
  };
}

function findAxis(name: string): Axis {
  const axis = AXES.find((candidate) => candidate.name === name);
  if (!axis) throw new Error(`there is no axis "${name}". --help lists the axes`);
  return axis;
}

function parsePoints({ name, minPoint, defaultPoints }: Axis, text: unknown): readonly number[] {
  if (typeof text !== "string") return defaultPoints();
  const points = text.split(",").map(Number);
  const [kind, isValidNumber] = Number.isInteger(minPoint)
    ? ["integers", Number.isSafeInteger]
    : ["numbers", Number.isFinite];
  if (points.every((point, index) => isValidNumber(point) && point >= minPoint && point > (points[index - 1] ?? 0)))
    return points;
  throw new Error(`--${name} must be ascending ${kind} of at least ${String(minPoint)}, separated by commas`);
}
