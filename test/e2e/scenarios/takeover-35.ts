import { finishScenario } from "../harness/takeover-scenarios.ts";

export const scenario = finishScenario("3.5", "jwt");
