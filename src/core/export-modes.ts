/** The modes of exports. They hold records that ACLs protect in the cluster, so only their owner may read them. */

export const EXPORT_FILE_MODE = 0o600
export const EXPORT_DIRECTORY_MODE = 0o700
