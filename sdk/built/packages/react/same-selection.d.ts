/**
 * Reports whether two results of a selector are equal one level deep, so that the earlier one can be kept. An instance
 * of an unknown class may have private state, so it counts as new whenever the room's state has changed.
 */
export declare function sameSelection(a: unknown, b: unknown, stateChanged: boolean): boolean;
