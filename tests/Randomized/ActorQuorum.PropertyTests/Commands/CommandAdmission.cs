using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.PropertyTests.Releases;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;
using Google.Protobuf;
using Microsoft.Extensions.Time.Testing;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>The checks that a node makes before it proposes a command must agree with the effect that the command then has.</summary>
internal sealed class CommandAdmission(Random random)
{
    [PropertyTest("command-admission", seeds: 2)]
    public static void Checks_before_a_command_agree_with_its_effect(ulong seed)
    {
        var test = new CommandAdmission(new((int)seed));
        test.ApplyLog();
        for (var step = 0; step < 200; step++)
        {
            test.CheckBatch();
            test.CheckExpectedRevision();
            test.CheckToken();
        }
    }

    private void ApplyLog()
    {
        var store = new KeyValueStore().Load();
        foreach (var (index, command) in new OddLog(random).Generate())
        {
            if (store.Commands.GetLevel(command) > store.Level || ProcessFields.Is(command.Span)) continue;
            var view = store.View;
            var earlier = store.Retries.FindEarlierResult(command);
            var refusal = view.RejectIfExcessive(command);
            var result = store.Apply(index, command);
            Check.Equal(store.Revision, store.View.Revision);
            if (earlier is not null) result.ShouldEqual(earlier);
            if (earlier is not null || refusal is not null) Check.Equal(view.Revision, store.Revision);
            if (earlier is not null) continue;
            var kind = (CommandKind)command.Span[1];
            var hasGrown = store.Index.Live > view.Keys.Live || store.Index.Leases.Count > view.Keys.Leases.Count;
            if (hasGrown && kind != CommandKind.PurgeJournal) Check.That(RequestCost.NeedsSpace(command) && !view.Alarms.HasNoSpace, kind);
            if (kind is CommandKind.DeleteRange or CommandKind.Compact) Check.That(!RequestCost.NeedsSpace(command), kind);
            if (kind != CommandKind.Txn) Check.That(!(refusal is not null || view.IsExpensiveWrite(command)), (kind, refusal));
            else if (result.Error == AuthRejection.Denied.Error) refusal.ShouldEqual(result);
        }
    }

    /// <summary>A batch must stay small, and must not hide the puts of a journal. It counts toward a snapshot with all its puts.</summary>
    private void CheckBatch()
    {
        var key = random.Pick("a", "a", "", "akka-persistence/a");
        var valueBytes = random.Pick(0, 1900, 2100);
        var lease = random.Pick(0, 0, 1);
        var put = StringCommands.Put(key, new('v', valueBytes), lease);
        PutBatch.CanContain(put).ShouldBe(key == "a" && valueBytes < 2000 && lease == 0);
        PutBatch.CanContain(WriteEnvelope.AddKey(put.Span, [1])).ShouldBeFalse("a batch does not remember idempotency keys");
        PutBatch.CanContain(StringCommands.Delete(key)).ShouldBeFalse();
        var puts = random.Few(5, () => put);
        (PutBatch.CountIn(put), PutBatch.CountIn(PutBatch.Encode(puts, next => next))).ShouldBe((1, puts.Length));
    }

    /// <summary>Only a claim about one key's revision counts, because a replay can stop a node if that revision does not exist.</summary>
    private void CheckExpectedRevision()
    {
        var result = (Compare.Types.CompareResult)random.Next(3);
        var end = random.Pick("", "b");
        var compare = random.Pick(Txns.Created("a", result, 7, end), Txns.Modified("a", result, 7, end), Txns.Version("a", result, 7, end));
        CompareFields.Read(compare.ToByteArray(), out var fields).ShouldBeNull();
        fields.ExpectedRevision.ShouldBe(result == default && end == "" && compare.Version == 0 ? 7 : 0);
    }

    /// <summary>A member sees a token for the first time. Its clock differs, and a restore may have changed the password.</summary>
    private void CheckToken()
    {
        var passwords = new[] { random.Pick("", "a", "a", "a", "b"), random.Pick("", "a", "a") };
        var states = Array.ConvertAll(passwords, password => AuthState.From(new()
        {
            Enabled = true, TokenKey = Txns.Bytes("key"), Users = { new StoredUser { Name = "ann", PasswordHash = Txns.Bytes(password) } },
        }));
        var time = new FakeTimeProvider();
        var token = new AuthTokens(time).Issue(states[0], states[0].Users["ann"]);
        var ageMinutes = random.Pick(-6, -4, 0, 3, 6);
        var maxMinutes = random.Pick(2, 60);
        var member = new AuthTokens(new FakeTimeProvider(time.Start.AddMinutes(ageMinutes))) { MaxAge = TimeSpan.FromMinutes(maxMinutes) };
        var isValid = passwords is ["a", "a"] && Math.Abs(ageMinutes) < 5 && ageMinutes < maxMinutes;
        (member.Find(states[1], token)?.User, AuthTokens.ReadUser(token)).ShouldBe((isValid ? "ann" : null, "ann"));
    }
}
