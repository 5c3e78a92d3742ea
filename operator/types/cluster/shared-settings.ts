/** The paths of the settings that a switchover needs to be equal in both sites, because the clients would notice a change. */
export const SHARED_SETTINGS = ["server.autoCompaction", "limits", "audit", "server.compatibility", "auth"] as const;

export type SharedSetting = (typeof SHARED_SETTINGS)[number];
