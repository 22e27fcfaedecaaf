using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Deduplication;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Auth;
using ActorQuorum.Tests.StateMachine.Transactions;
using Google.Protobuf;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>
/// Tries inputs on both sides of the checks that few commands meet: feature levels, passwords, authentication during a replay, alarms and
/// lost keys.
/// </summary>
internal sealed class CommandGuards(Random random)
{
    [PropertyTest("command-guards", seeds: 2)]
    public static void Guards_accept_exactly_the_valid_inputs(ulong seed) => new CommandGuards(new((int)seed)).Run();

    private void Run()
    {
        for (var step = 0; step < 200; step++)
        {
            CheckLevel();
            CheckReplay();
            CheckCatchUp();
            CheckGiveUps();
            if (step < 10) CheckPassword();
        }

        var store = new KeyValueStore().Load();
        for (var member = 1; member < 1005; member++) store.Apply(1, Drive.NoSpace(true, member)).IsSuccess.ShouldBe(member <= 1000);
        store.View.Alarms.Raised.Count.ShouldBe(1000);
        PasswordHash.Matches("", random.OneIn(2) ? [] : [2, .. PasswordHash.Create("", 1).AsSpan(1)]).ShouldBeFalse();
    }

    /// <summary>A member must stop at a command that a newer member may have applied.</summary>
    private void CheckLevel()
    {
        var put = StringCommands.Put("a", "");
        var (command, needed, isForPrograms) = random.Pick<(ReadOnlyMemory<byte>, int, bool)>(
            (put, 1, true), (SkipRevisionsCommand.Encode(new(10, 2)), 2, false), (DeduplicationTables.EncodeForget(0, 0),
                FeatureLevel.WriteSessions, false),
            (WriteEnvelope.AddKey(put.Span, [1]), FeatureLevel.WriteSessions, true),
            (Drive.Encode(Txns.Nested(Txns.Put("a"))), FeatureLevel.WideTxns, true),
            (PutBatch.Encode([put], next => next), FeatureLevel.PutBatches, false),
            (Command.Encode(random.Pick(CommandKind.Auth, (CommandKind)200), [], Caller.Process), FeatureLevel.Unknown, false),
            (new byte[random.Next(3)], FeatureLevel.Unknown, false));
        var store = new KeyValueStore();
        var levels = random.Few(2, () => 1 + random.Next(FeatureLevel.Current));
        foreach (var level in levels) store.RaiseLevel(1, level);
        Should.Throw<ReleaseTooOldException>(() => store.RaiseLevel(1, FeatureLevel.Current + 1));
        store.View.Level.ShouldBe(levels.Append(1).Max());
        (store.Commands.GetLevel(command), store.Commands.Validate(command, out _) is null).ShouldBe((needed, isForPrograms));
        if (store.Level >= needed || store.Level == 1) store.Apply(2, command).IsSuccess.ShouldBe(store.Level >= needed);
        else Should.Throw<ReleaseTooOldException>(() => store.Apply(2, command));
    }

    /// <summary>A restarted member admits nobody until it has replayed "enable", or lost that entry to a new leader.</summary>
    private void CheckReplay()
    {
        var lines = random.Few(6, () => random.Pick("enable", "disable", "user add ann", "put", "grant", "noop"));
        var guard = new StartupAuthGuard(lines.Select((line, at) => line switch
        {
            "put" => new Entry(at + 1, 1 + (at / 2), EntryKind.Command, StringCommands.Put("a", "")),
            "grant" => new Entry(at + 1, 1 + (at / 2), EntryKind.Command, LeaseRequests.Grant(0, 1)),
            "noop" => new Entry(at + 1, 1 + (at / 2), EntryKind.Noop, Drive.Auth("enable")),
            _ => new Entry(at + 1, 1 + (at / 2), EntryKind.Command, Drive.Auth(line)),
        }));
        var applied = random.Next(lines.Length + 1);
        var isReplaced = random.OneIn(4);
        var state = new KeyValueStore().Publish(applied, isReplaced ? 10 : (applied + 1) / 2);
        var rest = isReplaced ? [] : lines[applied..];
        guard.GetState(state).IsEnabled.ShouldBe(rest.Contains("enable"));
        guard.IsReplaying(state).ShouldBe(rest.Any(line => line is not ("put" or "grant" or "noop")));
    }

    /// <summary>A member without a log admits nobody until it has its leader's users. The leader may be starting too.</summary>
    private void CheckCatchUp()
    {
        var later = random.Few(6, () => random.Pick("enable", "disable", "user add ann", "user delete ann", "put"));
        string[] lines = ["user add root", "user grant root root", .. later];
        var log = lines.Select((line, at) =>
            new Entry(at + 1, 1, EntryKind.Command, line == "put" ? StringCommands.Put("a", "") : Drive.Auth(line))).ToList();
        var store = new KeyValueStore().Load();
        List<PublishedState> states = [store.Publish(0, 0)];
        foreach (var entry in log)
        {
            store.Apply(entry.Index, entry.Payload);
            states.Add(store.Publish(entry.Index, entry.Term));
        }

        var final = states[^1];
        var hasRestarted = random.OneIn(2);
        var leader = new StartupAuthGuard(hasRestarted ? log : []);
        var applied = hasRestarted ? 1 + random.Next(states.Count) : states.Count;
        var told = states.Take(applied).Select(leader.GetLastAuthPosition).ToList()[^1];
        if (!lines.Any(line => line is "enable" or "disable")) told.Index.ShouldBe(0);

        for (var successions = 0; successions < 2; successions++)
        {
            var member = new StartupAuthGuard([]);
            member.OnLeaderReport(told);
            member.OnLeaderReport(new(100, 1));
            foreach (var state in states.Where(state => final.View.Auth.IsEnabled && state.View.Auth.Version != final.View.Auth.Version))
                (member.GetState(state), member.IsReplaying(state)).ShouldBe((AuthState.Locked, true));
            (member.GetState(final), member.IsReplaying(final)).ShouldBe((final.View.Auth, false));
            told = member.GetLastAuthPosition(states[random.Next(states.Count)]);
        }
    }

    private void CheckGiveUps()
    {
        var keyBytes = random.Pick(2, 300);
        var values = random.Few(random.OneIn(10) ? 2500 : 5, () => (Key: PickKey(keyBytes), Revision: random.NextInt64()));
        var blocked = random.Next(-1, 4);
        var maxBytes = random.Pick(100, 1000, int.MaxValue);
        List<long> revisions = [];
        foreach (var part in DiscardValuesCommand.Split(blocked, values, maxBytes))
        {
            var command = part.Encode();
            part.Values.Length.ShouldBeInRange(1, command.Length > Math.Min(maxBytes, 60 << 10) + 10 ? 1 : 1000);
            revisions.AddRange(DiscardValuesCommand.Decode(command.Span)!.Values.Select(value => value.Revision));
            var kind = random.Pick(EntryKind.Command, EntryKind.Noop);
            (LoggedDiscard.From(new(2, 1, kind, command)) is not null).ShouldBe(kind == EntryKind.Command && blocked is -1 or 1);
        }

        revisions.SequenceEqual(values.Select(value => value.Revision)).ShouldBeTrue();
        var whole = new DiscardValuesCommand(0, [.. values]);
        (DiscardValuesCommand.Decode(whole.Encode().Span) is null).ShouldBe(values.Length > 1000);

        // Only the node's own command may change an earlier entry.
        var request = new DiscardValuesCommand(1, []).Encode()[Command.PrefixBytes..];
        DiscardValuesCommand.Decode(Command.Encode(CommandKind.GiveUpValues, request.Span, default).Span).ShouldBeNull();
        var key = PickKey(keyBytes);
        LostKey.GetName(key).ShouldMatch(@"^[a-z/%][\w/.%=-]*$");
        LostKey.GetName([.. key, 1]).ShouldNotBe(LostKey.GetName([.. key, 2]));
    }

    private byte[] PickKey(int maxBytes) => random.GetItems("a/-= $\0"u8, 1 + random.Next(maxBytes));

    private void CheckPassword()
    {
        var password = $"{random.Next()}";
        var isFromEtcd = random.OneIn(2);
        var hash = isFromEtcd ? Encoding.ASCII.GetBytes(BCrypt.Net.BCrypt.HashPassword(password, 4)) : PasswordHash.Create(password, 2);
        hash.SequenceEqual(PasswordHash.Create(password, 2)).ShouldBeFalse("a hash needs a salt");
        var changes = random.Few(1, () => AuthFixture.Parse("user password ann")).Prepend(AuthFixture.Parse("user add ann")).ToList();
        changes[0].NoPassword = random.OneIn(3);
        changes[^1].Secret = ByteString.CopyFrom(hash);
        var store = new KeyValueStore().Load(changes.Select(change => Command.Encode(CommandKind.Auth, change)));
        store.Install(store);

        var stored = store.View.Auth.Users["ann"].PasswordHash.ToArray();
        store.View.Auth.HasBcryptHashes.ShouldBe(isFromEtcd && !changes[0].NoPassword);
        if (changes[0].NoPassword) stored.ShouldBeEmpty();
        else (PasswordHash.Matches(password, stored), PasswordHash.Matches(password + "x", stored)).ShouldBe((true, false));
    }
}
