using ActorQuorum.Commands;

namespace ActorQuorum.StateMachine.Auth;

/// <summary>The access that a <see cref="KeyPermission"/> grants. The values match etcd's.</summary>
internal enum KeyAccess
{
    Read = 0,

    /// <summary>Allows puts and deletes.</summary>
    Write = 1,

    ReadWrite = 2,
}

/// <summary>A role's permission to read or write a key or a range of keys.</summary>
internal readonly record struct KeyPermission(KeyAccess Access, KeyInterval Interval)
{
    public bool Allows(KeyAccess access) => Access == access || Access == KeyAccess.ReadWrite;
}
