import { ManagedRoom } from './managed-room.js';
import { type RoomRequest } from './request.js';
/** The room of one provider, through changes of its props and through mounts and unmounts of its effects. */
export declare class RoomSlot {
    private readonly forceUpdate;
    private current?;
    /** A room that a render has created, and that has not connected yet. */
    private prepared?;
    private stopWatching?;
    /** The provider has had a room, so with `optional` its children are mounted. */
    used: boolean;
    /** True from the provider's first commit until it is unmounted, also while it is hidden. */
    private inTree;
    constructor(forceUpdate: () => void);
    /** Returns the cleanup function of an effect. */
    enterTree(): () => void;
    private readonly rerender;
    /** Returns the room for a request, if this provider has it. A render may call this. */
    find(request: RoomRequest): ManagedRoom | undefined;
    /** Creates a room for children that cannot wait for an effect. It connects when `acquire` is called. */
    prepare(request: RoomRequest): ManagedRoom;
    /** Keeps a prepared room while a committed render uses it: inside a hidden `Activity`, no `acquire` follows. */
    retain(managed: ManagedRoom | undefined): (() => void) | undefined;
    /** Called when a render becomes visible. Its effects, and so `acquire`, may run only after the room's time is up. */
    cancelLeave(managed: ManagedRoom | undefined): void;
    /** Makes sure that the requested room is open. It is called after each commit. */
    acquire(request: RoomRequest): void;
    /** Lets go of the room. It is left soon, unless this provider or another one acquires it. */
    release(): void;
    private takeOver;
    /** This provider may only be hidden. If it is shown again, its children must not share the other one's peer. */
    private lose;
}
