import { errorChainMessages } from "../../../tools/error-chain-messages.ts";
import type { Verdicts } from "../../support/harness/verdicts.ts";
import type { Contender } from "../shared/contender.ts";
import { diskShortage } from "../shared/disk.ts";
import type { Figures } from "../shared/driver.ts";
import { formatNumber } from "../shared/table.ts";
import type { Axis } from "./axis.ts";
import type { Results } from "./results.ts";
import { Trial } from "./trial.ts";

const MIN_QUOTA_BYTES = 8 * 1024 ** 3;

export interface AxisRun {
  readonly axis: Axis;
  readonly results: Results;
  readonly driverProgram: string;
  readonly seconds: number;
  readonly verdicts: Pick<Verdicts, "report">;
  /** Called after each change of the results. */
  readonly save: () => void;
}

/**
 * Measures one server at each point of an axis, such as each number of keys, and adds the measurements to the results.
 * After a failure, a Kvorum run stops, while an etcd run continues at the next point with a fresh store.
 */
export async function runAxis(run: AxisRun, server: Contender): Promise<void> {
  const { axis, results, save } = run;
  const recordFailure = (point: number, reason: string): void => {
    console.error(`${describePoint(axis, server, point)}: ${reason}`);
    results.failures.push({ server: server.label, point, reason });
    save();
  };
  let remaining: number[] = [];
  for (const point of results.points) {
    const shortage = diskShortage(axis.diskBytes(point, server));
    if (shortage === undefined) remaining.push(point);
    else recordFailure(point, `not run, because it ${shortage}`);
  }
  while (remaining.length > 0) {
    const failure = await runTrial(run, server, remaining);
    if (!failure) return;
    const messages = errorChainMessages(failure.error);
    console.error(messages.join("\n"));
    recordFailure(failure.point, messages.map(summaryLine).join(": "));
    remaining = server.binary.isKvorum ? [] : remaining.filter((point) => point > failure.point);
  }
}

async function runTrial(
  { axis, results, driverProgram, seconds, verdicts, save }: AxisRun,
  server: Contender,
  points: readonly number[],
): Promise<{ readonly point: number; readonly error: unknown } | undefined> {
  let point = Math.min(...points);
  const record = (step: string, figures: Figures): void => {
    results.samples.push({ server: server.label, point, step, figures });
    save();
    const values = axis.curves
      .filter((curve) => curve.step === step)
      .map(({ title, figure }) => `${title}: ${formatNumber(figures[figure] ?? Number.NaN)}`);
    verdicts.report(`${describePoint(axis, server, point)}, ${step} (${values.join("; ")})`);
  };
  const quotaBytes = Math.ceil(MIN_QUOTA_BYTES + 2 * axis.diskBytes(Math.max(...points), server));
  try {
    await using trial = new Trial({ server, driverProgram, seconds, quotaBytes, record });
    const measure = await axis.start(trial);
    let previous = 0;
    for (point of points) {
      await measure(point, previous);
      previous = point;
    }
  } catch (error) {
    return { point, error };
  }
  return undefined;
}

function describePoint({ unit }: Axis, { label }: Contender, point: number): string {
  return `${label}, ${formatNumber(point)} ${unit}`;
}

/** Returns one line of an error message, without the member's log or the program's command line. */
function summaryLine(message: string): string {
  return (
    message
      .trim()
      .split("\n")
      .at(message.startsWith("Command failed") ? -1 : 0) ?? ""
  );
}
