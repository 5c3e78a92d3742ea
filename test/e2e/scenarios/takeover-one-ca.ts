import { finishScenario } from "../harness/tls-takeover.ts";

export const scenario = finishScenario("one CA", {});
