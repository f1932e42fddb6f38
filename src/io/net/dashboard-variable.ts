/**
 * The environment variable through which `atoll up` assigns a node a port on 127.0.0.1 that serves only the dashboard.
 */
export const dashboardVariable = "ATOLL_UP_DASHBOARD";
