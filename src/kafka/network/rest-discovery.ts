/** A node returns this broker config only when a request names no other. */
export const REST_URL_CONFIG = 'rest.advertised.listeners'
