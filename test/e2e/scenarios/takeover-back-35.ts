import { giveBackScenario } from "../harness/takeover-scenarios.ts";

export const scenario = giveBackScenario("3.5");
