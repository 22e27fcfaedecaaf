using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Auth;

/// <summary>
/// Decides whether a caller may run a command or query. The state machine checks each command as it applies it, so revoking a permission
/// also affects commands that are already in the log. The rules match etcd 3.5. A <see cref="CallerKind.Process"/> caller is code in a
/// member's own process, and is always permitted.
/// </summary>
internal struct AccessRules(AuthState auth, AuthUser user, IKeyReader index)
{
    /// <summary>The leases already checked for this request. A transaction can contain many puts with the same lease.</summary>
    private HashSet<long>? _checkedLeases;

    /// <summary>Checks a command or query. Like every check in this type, it returns null to permit the request.</summary>
    /// <returns>The rejection, or null if the request is permitted. A malformed request also yields null and fails later.</returns>
    public static Rejection? Check(AuthState auth, in Caller caller, CommandKind kind, ReadOnlyMemory<byte> request, IKeyReader index)
    {
        if (!auth.IsEnabled || caller.Kind == CallerKind.Process) return null;
        if (auth.FindUser(caller, out var user) is { } rejection) return rejection;
        return user.IsRoot || new AccessRules(auth, user, index).IsPermitted(kind, request) ? null : AuthRejection.Denied;
    }

    /// <summary>Checks a request that only root may send.</summary>
    public static Rejection? CheckRoot(AuthState auth, in Caller caller) =>
        !auth.IsEnabled || caller.Kind == CallerKind.Process ? null
        : auth.FindUser(caller, out var user) ?? (user.IsRoot ? null : AuthRejection.Denied);

    /// <summary>Checks a request that every user may send.</summary>
    public static Rejection? CheckUser(AuthState auth, in Caller caller) =>
        !auth.IsEnabled || caller.Kind == CallerKind.Process ? null : auth.FindUser(caller, out _);

    /// <summary>Checks a request for a key or range, such as a watch.</summary>
    public static Rejection? CheckKeys(AuthState auth, in Caller caller, KeyAccess access, KeyInterval interval) =>
        !auth.IsEnabled || caller.Kind == CallerKind.Process ? null
        : auth.FindUser(caller, out var user) ?? (auth.Permits(user, access, interval) ? null : AuthRejection.Denied);

    /// <summary>
    /// Whether a user other than root may send the request. An invalid request is permitted, so that it fails later with its own error.
    /// That covers a malformed request (<c>Read</c> or <c>Parse</c> returns an error, or a journal command has no key layout), and a
    /// transaction that writes a key twice (<c>HasConflict</c>).
    /// </summary>
    private bool IsPermitted(CommandKind kind, ReadOnlyMemory<byte> request) => kind switch
    {
        CommandKind.Range => RangeFields.Read(request, out var range) is not null || IsPermitted(range),
        CommandKind.Put => PutFields.Read(request, out var put) is not null || IsPermitted(put),
        CommandKind.DeleteRange => DeleteRangeFields.Read(request, out var delete) is not null || IsPermitted(delete),
        CommandKind.Txn => TxnFields.Parse(request, out var txn) is not null || IsPermitted(txn.Body) || txn.HasConflict(),
        _ when Command.IsForJournal(kind) => JournalCommands.ReadKeyLayout(kind, request)?.All is not { } keys
            || (IsPermitted(KeyAccess.Read, keys) && IsPermitted(KeyAccess.Write, keys)),
        CommandKind.LeaseGrant or CommandKind.LeaseTimeToLive => true,
        CommandKind.LeaseRevoke or CommandKind.LeaseAccess =>
            LeaseFields.Read(request, out var lease) is not null || IsPermitted(KeyAccess.Write, lease.Id),
        CommandKind.LeaseKeys => LeaseFields.Read(request, out var lease) is not null || IsPermitted(KeyAccess.Read, lease.Id),
        CommandKind.Leases => AreAllPermitted(KeyAccess.Read, index.Leases.All),
        _ => false,
    };

    private bool IsPermitted(in RangeFields range) => IsPermitted(KeyAccess.Read, range.Interval);

    private bool IsPermitted(in PutFields put)
    {
        var key = new KeyInterval(put.Key, default);
        return IsPermitted(KeyAccess.Write, key) && CanAttachToLease(put.Lease) && (!put.WantsPrevious || IsPermitted(KeyAccess.Read, key));
    }

    /// <summary>
    /// Checks each lease only once per request. Leases that do not exist are not cached, because a request can name very many of them.
    /// </summary>
    private bool CanAttachToLease(long id)
    {
        if (id == 0 || index.Leases.Find(id) is null) return true;
        _checkedLeases ??= [];
        return !_checkedLeases.Add(id) || IsPermitted(KeyAccess.Write, id);
    }

    private bool IsPermitted(in DeleteRangeFields delete) =>
        IsPermitted(KeyAccess.Write, delete.Interval) && (!delete.WantsPrevious || IsPermitted(KeyAccess.Read, delete.Interval));

    /// <summary>Both branches must be permitted, because the comparisons have not been evaluated yet.</summary>
    private bool IsPermitted(TxnBody txn)
    {
        foreach (var compare in txn.Compares)
            if (!IsPermitted(KeyAccess.Read, compare.Interval)) return false;
        return IsPermitted(txn.Success) && IsPermitted(txn.Failure);
    }

    private bool IsPermitted(RepeatedMessages<TxnOperation> operations)
    {
        foreach (var operation in operations)
        {
            var isPermitted = operation.Kind == TxnOperationKind.Txn
                ? IsPermitted(operation.Nested)
                : IsPermitted(ToCommandKind(operation.Kind), operation.Request);
            if (!isPermitted) return false;
        }

        return true;
    }

    private static CommandKind ToCommandKind(TxnOperationKind kind) => kind switch
    {
        TxnOperationKind.Range => CommandKind.Range,
        TxnOperationKind.Put => CommandKind.Put,
        TxnOperationKind.DeleteRange => CommandKind.DeleteRange,
        _ => throw new InvalidOperationException($"Unexpected operation kind {kind} in a validated transaction."),
    };

    private bool IsPermitted(KeyAccess access, KeyInterval interval) => auth.Permits(user, access, interval);

    /// <summary>
    /// Requires access to every key attached to the lease, because revoking or renewing the lease affects all of those keys.
    /// </summary>
    private readonly bool IsPermitted(KeyAccess access, long leaseId) =>
        index.Leases.Find(leaseId) is not { } lease || AreKeysPermitted(access, lease, index);

    private readonly bool AreKeysPermitted(KeyAccess access, Lease lease, IKeyReader reader)
    {
        var rights = auth.GetRights(user, access);
        return rights.Covers(from => reader.FindLeaseKey(lease, from, isAcceptable: rights.CoversKey));
    }

    private readonly bool AreAllPermitted(KeyAccess access, IEnumerable<Lease> leases)
    {
        foreach (var lease in leases)
            if (!AreKeysPermitted(access, lease, index)) return false;
        return true;
    }
}
