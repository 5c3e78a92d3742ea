import { FIXED_BYTES, storeBytes } from "../../shared/disk.ts";
import { checkKeyCount, measureLoad, measureRestart } from "../../shared/measurements.ts";
import { memoryCurve, type Axis } from "../axis.ts";
import { growStore, STORE_CURVES } from "../filled-store.ts";
import { anonymousMib } from "../peak-memory.ts";

const VALUE_BYTES = 256;

/**
 * The benchmark that increases the number of small keys. The key index determines the memory use and the restart time.
 */
export const KEYS: Axis = {
  name: "keys",
  unit: "keys",
  method:
    "One store of 256-byte values grows to each measured size. A restart is timed after kill -9, until the first successful read. " +
    "The bytes per key are based on the memory after the restart, minus the memory of an empty member. They include the revisions of the timed puts.",
  defaultPoints: () => [100_000, 1_000_000, 3_000_000, 10_000_000],
  minPoint: 1,
  curves: [
    ...STORE_CURVES,
    memoryCurve("restart"),
    { step: "restart", figure: "bytesPerKey", title: "bytes of memory per key", isDetail: true },
    { step: "restart", figure: "seconds", title: "time, s" },
    { step: "get, one client", figure: "meanMs", title: "time, ms" },
    { step: "put, one client", figure: "meanMs", title: "time, ms" },
  ],
  diskBytes: (keys) => FIXED_BYTES + 2 * storeBytes({ keys, valueBytes: VALUE_BYTES, seconds: 0 }),
  async start(trial) {
    const member = (await trial.freshCluster()).member(0);
    const emptyMib = anonymousMib(member.pid);
    return async (keys, previous) => {
      const store = { keys, valueBytes: VALUE_BYTES };
      const driver = trial.driver(store);
      await growStore(trial, member, store, previous);
      await trial.measureAll(member, driver, {
        "get, one client": measureLoad("get", 1),
        "put, one client": measureLoad("put", 1),
      });
      await trial.measure("restart", async () => {
        const time = await measureRestart(member, driver);
        const usedMib = anonymousMib(member.pid);
        await checkKeyCount(member, driver);
        return { ...time, anonymousMib: usedMib, bytesPerKey: ((usedMib - emptyMib) * 1024 ** 2) / keys };
      });
    };
  },
};
