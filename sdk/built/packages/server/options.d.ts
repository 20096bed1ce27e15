/** Options of the type `Known`. The compiler refuses a guard that may be `undefined`, such as `ifRev: entry?.rev`. */
export type Checked<Known, Given> = Known & Given & {
    [Name in keyof Given]: Name extends 'ifRev' | 'session' | 'fence' ? NonNullable<Given[Name]> : Name extends keyof Known ? Known[Name] : never;
};
/** Refuses whatever a call would otherwise ignore: an unknown option, options that are no object, an empty guard. */
export declare function checkOptions(call: string, options: unknown, known: readonly string[]): void;
