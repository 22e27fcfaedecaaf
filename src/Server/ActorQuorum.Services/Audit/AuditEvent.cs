using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Etcd.Auth;
using ActorQuorum.JournalFormats;
using ActorQuorum.Server.Solo.Wire;
using Google.Protobuf;

namespace ActorQuorum.Server.Audit;

/// <summary>Describes an administrative request that the <see cref="AuditLog"/> always records, whether it succeeds or fails.</summary>
/// <param name="Action">The documented name of the action, such as <c>user-add</c>.</param>
/// <param name="Subject">The target of the action. It never contains a stored value or a password.</param>
internal sealed record AuditEvent(string Action, string Subject)
{
    /// <summary>Returns the event for a request, or null if the request is audited only when it is denied.</summary>
    public static AuditEvent? Of(object? request, string method) => request switch
    {
        // A stream has no single request, and a request of the KV service arrives as raw bytes. Neither is audited here.
        null or byte[] => null,
        AuthEnableRequest => new("auth-enable", "authentication"),
        AuthDisableRequest => new("auth-disable", "authentication"),
        AuthUserAddRequest add => new("user-add", User(add.Name)),
        AuthUserDeleteRequest delete => new("user-delete", User(delete.Name)),
        AuthUserChangePasswordRequest change => new("user-passwd", User(change.Name)),
        AuthUserGrantRoleRequest grant => new("user-grant-role", $"{User(grant.User)}, {Role(grant.Role)}"),
        AuthUserRevokeRoleRequest revoke => new("user-revoke-role", $"{User(revoke.Name)}, {Role(revoke.Role)}"),
        AuthRoleAddRequest add => new("role-add", Role(add.Name)),
        AuthRoleDeleteRequest delete => new("role-delete", Role(delete.Role)),
        AuthRoleGrantPermissionRequest grant => new("role-grant-permission", $"{Role(grant.Name)}{Describe(grant.Perm)}"),
        AuthRoleRevokePermissionRequest revoke =>
            new("role-revoke-permission", $"{Role(revoke.Role)}, {Keys(revoke.Key, revoke.RangeEnd)}"),
        MemberAddRequest add => new("member-add", (add.IsLearner ? "learner " : "") + List(add.PeerURLs.Concat(ListOthers(add)))),
        MemberRemoveRequest remove => new("member-remove", Members(remove.Others.Prepend(remove.ID))),
        MemberPromoteRequest promote => new("member-promote", Members(promote.Others.Prepend(promote.ID))),
        MemberUpdateRequest update => new("member-update", $"{Members([update.ID])}, {List(update.PeerURLs)}"),
        MoveLeaderRequest move => new("move-leader", Members([move.TargetID])),
        SoloRequest solo => new(
            method[(method.LastIndexOf('/') + 1)..] switch { "Reset" => "reset", "Recover" => "recover", _ => "solo" },
            Members([solo.MemberId])),
        AlarmRequest { Action: AlarmRequest.Types.AlarmAction.Activate } alarm => new("alarm-raise", Describe(alarm)),
        AlarmRequest { Action: AlarmRequest.Types.AlarmAction.Deactivate } alarm => new("alarm-disarm", Describe(alarm)),
        GiveUpRequest { All: true } => new("give-up", "all lost keys"),
        GiveUpRequest { Keys.Count: > 0 } discard => new("give-up", $"lost keys {List(discard.Keys)}"),
        SnapshotRequest => new("backup", "all data"),
        JournalRequest journal => OfJournal(journal.Batch.Memory, method),
        _ => null,
    };

    /// <summary>Describes the outcome of a successful call, with any details that only the response contains.</summary>
    public static string DescribeOutcome(object? response) => response switch
    {
        GiveUpResponse discarded => $"done for {discarded.Keys.Count} versions",
        MemberAddResponse { Member: { } member } => $"done, as {Members([member.ID])}",
        _ => "done",
    };

    /// <summary>
    /// Returns the event for an administrative command of the Akka.Persistence journal, or null for an ordinary one such as an append.
    /// </summary>
    private static AuditEvent? OfJournal(ReadOnlyMemory<byte> request, string method) => method.AsSpan(method.LastIndexOf('/') + 1) switch
    {
        nameof(CommandKind.ChangeJournal) when JournalChange.Read(request) is { Step: BeginErasureStep erasure } change =>
            new("journal-erase", $"journal {LogText.Quote(change.Keys.Prefix)}, {Describe(erasure.Id)}"),
        nameof(CommandKind.ChangeJournal) when JournalChange.Read(request) is { Step: AnnounceErasureStep erasure } change =>
            new("journal-erase", $"journal {LogText.Quote(change.Keys.Prefix)}, {Describe(erasure.Id)}"),
        // A purge takes several requests. Audit only the first, which is the one with revision zero.
        nameof(CommandKind.PurgeJournal) when JournalPurge.Read(request) is { Revision: 0 } =>
            new("journal-purge", LogText.DescribeKeys(CommandKind.PurgeJournal, request)),
        nameof(CommandKind.MapJournal) => new("journal-map", LogText.DescribeKeys(CommandKind.MapJournal, request)),
        _ => null,
    };

    private static string User(string name) => $"user {LogText.Quote(name)}";

    private static string Role(string name) => $"role {LogText.Quote(name)}";

    private static string Keys(ByteString key, ByteString rangeEnd) => LogText.Quote(new KeyInterval(key.Memory, rangeEnd.Memory));

    private static string Members(IEnumerable<ulong> ids) => $"member {string.Join(", ", Shorten(ids.Select(id => $"{id:x}")))}";

    private static string List(IEnumerable<string> names) => string.Join(", ", Shorten(names.Select(LogText.Quote)));

    private static IEnumerable<string> Shorten(IEnumerable<string> items)
    {
        const int MaxItems = 16;
        return items.Take(MaxItems + 1).Select((item, at) => at < MaxItems ? item : "and more");
    }

    private static IEnumerable<string> ListOthers(MemberAddRequest add) => add.Others.Select(other => other.PeerURL);

    private static string Describe(Permission? permission) =>
        permission is null ? "" : $", {permission.PermType} {Keys(permission.Key, permission.RangeEnd)}";

    private static string Describe(AlarmRequest alarm) => $"{alarm.Alarm} of {Members([alarm.MemberID])}";

    /// <summary>Describes a persistence ID. A long ID is stored only as a marker byte followed by its hash.</summary>
    private static string Describe(KeyName id) =>
        id.Text is { } text ? $"id {LogText.Quote(text)}" : $"id with the SHA-256 {Convert.ToHexStringLower(id.Span[1..])}";
}
