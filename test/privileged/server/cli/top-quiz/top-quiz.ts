import { execFile } from "node:child_process";
import { setMaxListeners } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual, promisify } from "node:util";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { Connection } from "#/test/support/clients/raw-connection.ts";
import { parseNumber, seedOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { Cluster } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { HIDDEN_CAUSES } from "./hidden-causes.ts";
import { fillPods, ordinaryTraffic } from "./ordinary-traffic.ts";

const values = suiteCommand(
  "top-quiz",
  `Hides one cause of slowness in a cluster of three members with ordinary traffic. "kvorum top" must name the cause, and its client
or member, in 19 of 20 runs. It must blame nothing in a healthy cluster. Needs root, strace, cgroups and an idle machine.`,
)
  .option("--runs <n>", "the number of runs, whose seeds follow each other", parseNumber, 20)
  .option("--seconds <n>", "the duration of each cause", parseNumber, 14)
  .option("--show", "print the command's text too")
  .addOption(seedOption("the seed of the first run"))
  .parse()
  .opts();

const KVORUM = join(import.meta.dirname, "../../../../../dist/bin/kvorum");
const verdicts = new Verdicts();

await verdicts.conclude(async () => {
  let rightAnswers = 0;
  for (let seed = values.seed; seed < values.seed + values.runs; seed++) {
    const names = Object.keys(HIDDEN_CAUSES);
    const name = names[seed % names.length];
    const { answer, findings } = await runQuiz(HIDDEN_CAUSES[name], seededRandom(seed));
    const [first] = findings;
    const isRight = answer
      ? Object.entries(answer).every(([field, value]) => isDeepStrictEqual(first?.[field], value))
      : first === undefined;
    const line = `seed ${seed}, ${name}: ${findings.map(({ text }) => text).join("; ") || "no finding"}`;
    if (answer) verdicts.report(isRight ? line : `WRONG ${line}; expected ${JSON.stringify(answer)}`);
    else verdicts.check(isRight, line);
    rightAnswers += Number(isRight);
  }
  verdicts.check(rightAnswers >= 0.95 * values.runs, `${rightAnswers} of ${values.runs} answers are right`);
});

async function runQuiz(hide, random) {
  await using stack = new AsyncDisposableStack();
  const [index, address] = [random.below(3), `127.0.0.${10 + random.below(200)}`];
  const { options, run, answer } = hide({ random, stack, member: `m${index}`, client: { user: "", address } });
  const cluster = stack.adopt(await Cluster.create({ binary: serverBinary("kvorum"), size: 3, ...options }), (it) =>
    it.destroy(),
  );
  await cluster.start();
  const connect = ({ clientUrl }, from) => stack.adopt(new Connection(clientUrl, from), (it) => it.close());
  const servers = cluster.members.map((member, nth) => connect(member, `127.0.0.${2 + nth}`));
  await fillPods(servers[0]);
  const stop = new AbortController();
  const { signal } = stop;
  setMaxListeners(0, signal);
  const target = cluster.member(index);
  const traffic = Promise.all([
    ...servers.map((connection) => ordinaryTraffic(connection, random, signal)),
    run?.({ connection: connect(target, address), pid: target.pid, signal }),
  ]);
  await Promise.race([sleep(values.seconds * 1000), traffic]);
  const top = (...args) =>
    promisify(execFile)(KVORUM, ["top", "--endpoints", cluster.endpoints[0], "--cluster", ...args]);
  const { findings } = JSON.parse((await top("-o", "json")).stdout);
  if (values.show) console.log((await top()).stdout);
  stop.abort();
  await traffic;
  return { answer, findings };
}
