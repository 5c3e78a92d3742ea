import { patchSessions } from "../../client/patch-sessions.ts";
import type { Config } from "../config/config.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { Tracer } from "../../lib/ports/tracer.ts";

/**
 * Creates the tracer. Without `--enable-distributed-tracing`, it returns undefined and loads none of the tracing
 * libraries.
 */
export async function createTracer({ tracing }: Config, logger: Logger): Promise<Tracer | undefined> {
  if (!tracing) return undefined;
  const { otlpTracer } = await import("../../observability/traces/otlp-tracer.ts");
  const tracer = otlpTracer({ ...tracing, userAgent: patchSessions() }, logger);
  logger.info("distributed tracing setup enabled", { address: tracing.address });
  return tracer;
}
