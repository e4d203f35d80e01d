/** The modes of logs and exports. They hold data that ACLs protect in the cluster, so only their owner may read them. */

export const PRIVATE_FILE_MODE = 0o600
export const PRIVATE_DIRECTORY_MODE = 0o700
