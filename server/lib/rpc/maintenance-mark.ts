/**
 * The metadata key with which the operator, its Jobs and the plugin mark their calls. If its value is "true", the call
 * is exempt from quotas and rate limits. While auth is enabled, the mark counts only for users with the root role.
 */
export const MAINTENANCE_MARK = "kvorum-maintenance";
