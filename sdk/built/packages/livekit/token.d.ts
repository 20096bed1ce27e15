import type { Room } from 'livekit-client';
import { type TokenProps } from './source.js';
/**
 * Returns the token that says which room to join, and a function that gets one for each connection. A source may name
 * another room each time: `useSession` asks it anew for each call.
 */
export declare function useToken(call: Room | undefined, props: TokenProps): [string | undefined, () => Promise<string>];
