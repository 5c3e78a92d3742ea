import { setTimeout as sleep } from "node:timers/promises";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { etcdctlAsRoot } from "../run-plugin.ts";

/** Long enough for an operator to do what it must not. */
export const TEMPTATION_MS = 20_000;
export const WAIT = { timeoutMs: 120_000, everyMs: 100 };

export const claimUids = async (two, name) =>
  (await two.sites[name].objects.claims(name))
    .map(({ metadata }) => metadata.uid + (metadata.deletionTimestamp ?? ""))
    .join();

export async function write(two, name, prefix, count) {
  const client = await two.client(name);
  for (let number = 0; number < count; number++) {
    const put = () =>
      client.kv.put({ key: Buffer.from(`${prefix}/${number}`), value: Buffer.from(name) }, { timeoutMs: 5000 });
    await waitUntil(`${name} accepts a write`, put, WAIT);
  }
}

export async function countKeys(two, name, prefix) {
  const client = await two.client(name);
  const range = { key: Buffer.from(`${prefix}/`), rangeEnd: Buffer.from(`${prefix}0`), countOnly: true };
  return Number((await waitUntil(`${name} serves`, () => client.kv.range(range, { timeoutMs: 5000 }), WAIT)).count);
}

export async function checkNoPrimary(two, name) {
  await sleep(TEMPTATION_MS);
  const { status } = await two.cluster(name);
  two.test.check(status.readyReplicas === 0, `${status.readyReplicas} members of ${name} serve`);
}

/** Runs the command with which a rejoin has ended, and counts keys in the cluster that it creates. */
export async function countSavedKeys(two, name, rejoinOutput, prefix) {
  const command = rejoinOutput.trim().split("\n").at(-1);
  const [, copy] = /--into (\S+)/.exec(command);
  await two.shell(command);
  const read = ["get", "--prefix", `${prefix}/`, "--keys-only"];
  const { code, stdout, text } = await etcdctlAsRoot(two.sites[name], copy, ...read);
  if (code !== 0) throw new Error(`${copy} cannot be read:${text}`);
  await two.sites[name].kubectl("delete", "etcdcluster", copy);
  return stdout.split("\n").filter((line) => line.startsWith(prefix)).length;
}
