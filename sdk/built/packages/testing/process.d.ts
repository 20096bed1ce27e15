/** The line that `conclave dev --ready-json` prints. */
export interface Ready {
    servers: string[];
    nodes: {
        id: string;
        url: string;
        pid: number;
    }[];
    auth?: {
        key: string;
        operator_key: string;
        secret_file: string;
    };
}
interface Launch {
    binary: string;
    args: string[];
    cwd: string;
    env: Record<string, string | undefined>;
    timeout: number;
    log?: (line: string) => void;
}
/** Runs `conclave dev` until `stop` is called or this process ends. Resolves when the cluster is ready. */
export declare function launch({ binary, args, cwd, env, timeout, log }: Launch): Promise<{
    ready: Ready;
    stop: () => Promise<void>;
}>;
export {};
