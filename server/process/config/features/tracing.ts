import type { TracingConfig } from "../config.ts";
import { splitHostPort } from "../values/server-url.ts";
import type { Settings } from "../settings.ts";

const MILLION = 1_000_000;

/** Returns the tracing configuration, or undefined if tracing is disabled. */
export function buildTracingConfig(settings: Settings): TracingConfig | undefined {
  if (!settings.get("enable-distributed-tracing")) return undefined;
  return Object.freeze({
    address: settings.get("distributed-tracing-address"),
    serviceName: settings.get("distributed-tracing-service-name"),
    instanceId: settings.get("distributed-tracing-instance-id"),
    samplingRatio: settings.get("distributed-tracing-sampling-rate") / MILLION,
  });
}

/** Returns the first error in the tracing settings, or undefined if they are valid. */
export function validateTracing(settings: Settings): string | undefined {
  const tracing = buildTracingConfig(settings);
  if (!tracing) return undefined;
  const { address, samplingRatio } = tracing;
  if (samplingRatio < 0) return "tracing sampling rate must be positive";
  if (samplingRatio > 1) return `tracing sampling rate must be less than ${MILLION}`;
  return splitHostPort(address) && URL.parse(`http://${address}`)?.pathname === "/"
    ? undefined
    : `--distributed-tracing-address must be "host:port", not ${JSON.stringify(address)}`;
}
