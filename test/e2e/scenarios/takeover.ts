import { finishScenario } from "../harness/takeover-scenarios.ts";

export const scenario = finishScenario("3.6", "simple");
