import type { Contender } from "../shared/contender.ts";
import { interleave } from "../shared/interleave.ts";
import type { Sample } from "../shared/summary.ts";
import { supervise } from "../shared/supervise.ts";
import type { Row } from "./feature.ts";
import { awaitFlush, measureRow } from "./measure-row.ts";
import type { Options } from "./options.ts";
import { Testbed } from "./testbed.ts";
import { must } from "#/server/lib/base/assert.ts";

export const SMALL_STORE_KEYS = 1000;
/** The flag that leaves a member no space for any record in its value cache. */
const NO_CACHE = "--value-cache-bytes=1";

/** Runs every row on every server. The order of the servers is reversed in every second round. */
export async function runRound(
  { rows, contenders, seed, repeat, keys, valueBytes }: Options,
  driverProgram: string,
  round: number,
  onSample: (sample: Sample) => void,
): Promise<void> {
  const servers = round % 2 === 1 ? contenders : contenders.toReversed();
  const rowsByMember = Map.groupBy(rows, ({ feature, size }) =>
    feature.hasTls === true ? "tls" : `${size} ${String(feature.isUncached)}`,
  );
  for (const memberRows of rowsByMember.values()) {
    const {
      feature: { hasTls = false, isUncached = false },
      size,
    } = must(memberRows[0]);
    await using cleanUp = new AsyncDisposableStack();
    const store = { keys: size === "large" && !hasTls ? keys : SMALL_STORE_KEYS, valueBytes, hasTls };
    const testbeds = await Promise.all(
      servers
        .filter((server) => memberRows.some((row) => runsOn(row, server)))
        .map((server) =>
          isUncached && server.binary.isKvorum ? { ...server, flags: [...server.flags, NO_CACHE] } : server,
        )
        .map((server) => Testbed.start({ server, driverProgram, seed, ...store }, cleanUp)),
    );
    await Promise.all(testbeds.map(awaitFlush));
    for (const [needsHistory, part] of splitAtHistory(memberRows)) {
      if (needsHistory)
        await Promise.all(testbeds.map((each) => each.driver.run("rewrite").then(() => awaitFlush(each))));
      await interleave(
        testbeds.map((testbed) => async (yieldTurn) => {
          const { server, member } = testbed;
          for (const row of part.filter((each) => runsOn(each, server))) {
            const measure = () =>
              supervise(`${row.name}, ${server.label}`, [member], () => measureRow(testbed, row, yieldTurn));
            for (let count = 1; count < repeat; count++) await measure();
            onSample({ round, server: server.label, step: row.name, figures: await measure() });
          }
        }),
      );
    }
  }
}

function runsOn({ feature }: Row, { binary }: Contender): boolean {
  return feature.hasNoPeer !== true || binary.isKvorum;
}

/** Divides the rows before the first that needs the history, so that all servers can write it at the same time. */
function splitAtHistory(rows: readonly Row[]): ReadonlyMap<boolean, readonly Row[]> {
  const first = rows.findIndex(({ feature }) => feature.needsHistory === true);
  return Map.groupBy(rows, (_, index) => first !== -1 && index >= first);
}
