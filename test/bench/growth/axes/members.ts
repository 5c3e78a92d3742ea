import { FIXED_BYTES } from "../../shared/disk.ts";
import { measureLoad } from "../../shared/measurements.ts";
import { loadCurves, type Axis } from "../axis.ts";
import { CLIENTS } from "../trial.ts";

/** The benchmark that increases the number of members, to measure the cost of a larger quorum. */
export const MEMBERS: Axis = {
  name: "members",
  unit: "members",
  method:
    "A fresh cluster holds 10,000 keys of 256 bytes, and is warmed up with puts. All members share the machine's cores and disk. " +
    "Clients connect to the leader, and gets are linearizable. The CPU time is the leader's.",
  defaultPoints: () => [1, 3, 5, 7],
  minPoint: 1,
  isLinear: true,
  curves: ["put", "get"].flatMap((step) => loadCurves(step)).map((curve) => ({ ...curve, isDetail: false })),
  diskBytes: (members) => members * FIXED_BYTES,
  start: (trial) =>
    Promise.resolve(async (members) => {
      const cluster = await trial.freshCluster(members);
      const { clientUrl } = await cluster.leader();
      const driver = trial.driver({ keys: 10_000, valueBytes: 256 });
      await trial.run("fill", () => driver(clientUrl, "fill", 1));
      await trial.run("warm-up", () => driver(clientUrl, "put", CLIENTS));
      await trial.measureAll(await cluster.leader(), driver, {
        put: measureLoad("put", CLIENTS),
        get: measureLoad("get", CLIENTS),
      });
    }),
};
