import { Client, type ClientOptions } from "../../server/client/client.ts";

/**
 * Creates a client whose calls are exempt from the tenants' quotas and rate limits. The operator, its Jobs, the archiver
 * and the plugin must keep working while a tenant has exhausted its limits, so they create all their clients here.
 *
 * The client ignores proxy variables, which `spec.env` may set. A proxy to the internet cannot reach the members.
 * Each endpoint's scheme follows its pod's TLS mode, and the pods differ while that mode changes.
 */
export function maintenanceClient(options: ClientOptions): Client {
  return new Client({ ...options, isMaintenance: true, ignoresProxy: true, allowsPlaintext: true });
}
