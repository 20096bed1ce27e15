type Listener = (...args: any[]) => void;
/** Listeners by topic. One that throws stops no other. */
export declare class Emitter {
    protected readonly listeners: Map<string, Set<Listener>>;
    on(topic: string, f: Listener): () => void;
    emit(topic: string, ...args: unknown[]): void;
}
export {};
