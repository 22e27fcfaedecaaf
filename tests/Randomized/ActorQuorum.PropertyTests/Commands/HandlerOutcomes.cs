using ActorQuorum.Commands;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.Values;
using Google.Protobuf;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>
/// Handlers run on the leader's draft, and their outcomes reach a store in parts, while commands are retried, denied or cut off. Each
/// result must equal that of a store which runs the commands itself, one by one.
/// </summary>
internal sealed class HandlerOutcomes(Random random)
{
    private static readonly ProcessorSet s_handlers = Drive.Register(Handle);

    private readonly ValueFixture _fixture = IndexFixture.Create();
    private readonly KeyValueStore _plain = new KeyValueStore(processors: s_handlers).Load();
    private readonly List<ReadOnlyMemory<byte>> _sent = [];

    [PropertyTest("handler-outcomes", seeds: 4)]
    public static void Replicated_outcomes_equal_running_the_commands_one_by_one(ulong seed) => new HandlerOutcomes(new((int)seed)).Run();

    /// <summary>A small letter puts its key, and a capital deletes it.</summary>
    private static Bytes Handle(ProcessorTransaction store, Bytes payload)
    {
        var seen = $"{store.Revision} {store.Count(StoreRange.All)} {string.Concat(store.Range(StoreRange.All))}";
        foreach (var letter in $"{payload}")
        {
            if (letter == '!') throw new ProcessorException(seen);
            if (char.IsLower(letter)) store.Put($"{letter}", $"{store.Revision}");
            else store.Delete($"{char.ToLowerInvariant(letter)}");
        }

        return seen;
    }

    private void Run()
    {
        foreach (var command in Drive.EnableAuth()) Apply(command);
        for (var step = 0; step < 300; step++)
        {
            var isFull = random.OneIn(10);
            Apply(Drive.NoSpace(isFull));
            if (step > 150 && random.OneIn(15)) _fixture.Flush();
            var batch = Evaluate();
            var parts = OutcomeParts.Encode(batch, random.Pick(20, 100, 10_000));
            if (parts.Count > 1 && random.OneIn(8)) SendBroken(parts);
            var count = random.OneIn(5) ? random.Next(parts.Count) : parts.Count;
            for (var i = 0; i < count; i++)
            {
                (OutcomeParts.Is(parts[i].Span), ProcessFields.Is(parts[i].Span)).ShouldBe((true, false));
                if (random.OneIn(2)) _fixture.Store.Outcomes.Read(_fixture.Index + 1, parts[i][Command.PrefixBytes..]);
                _fixture.Apply(parts[i])!.Error.ShouldBeNull();
                _fixture.Store.Outcomes.Parts.IsOpenAt(_fixture.Index).ShouldBe(i < parts.Count - 1);
                _fixture.Store.Outcomes.Parts.IsOpenAt(_fixture.Index - i - 1).ShouldBeFalse();
                _fixture.Store.Outcomes.Results.Length.ShouldBe(i < parts.Count - 1 ? 0 : batch.Outcomes.Count);
            }

            if (count == parts.Count) CheckResults(batch);
            _fixture.Digest.ShouldBe(ContentDigest.Compute(_plain.View));
        }
    }

    private void Apply(ReadOnlyMemory<byte> command) => _fixture.Apply(command).ShouldEqual(_plain.Apply(_fixture.Index, command));

    /// <summary>Parts that lack their beginning, or have another entry between them, must have no effect.</summary>
    private void SendBroken(List<ReadOnlyMemory<byte>> parts)
    {
        var cut = random.Next(1, parts.Count);
        foreach (var part in parts.Take(random.Pick(0, cut))) _fixture.Apply(part);
        _fixture.Apply(random.OneIn(2) ? Drive.Auth("enable") : parts[0][..(Command.PrefixBytes + random.Next(2))]);
        foreach (var part in parts.Skip(cut))
        {
            _fixture.Apply(part)!.Error.ShouldBeNull();
            (_fixture.Store.Outcomes.Results.Length, _fixture.Store.Outcomes.Parts.IsOpenAt(_fixture.Index)).ShouldBe((0, false));
        }
    }

    private ReadOnlyMemory<byte> PickCommand()
    {
        if (_sent.Count > 3 && random.OneIn(6)) return _sent[^random.Next(1, 4)];
        var caller = random.OneIn(10) ? default : _plain.View.Auth.Users[random.OneIn(10) ? "ann" : "root"].ToCaller();
        var command = Drive.Process(new(random.GetItems<char>("abcdabcdABCDABCD!", random.Next(4))), caller);
        _sent.Add(random.OneIn(3) ? command : WriteEnvelope.AddNumber(command.Span, new(1, _sent.Count, 0, 0) { IsFromNode = true }));
        return _sent[^1];
    }

    /// <summary>A follower checks the leader. It must notice each difference, and then go on from the leader's writes.</summary>
    private OutcomeBatch Evaluate()
    {
        var view = _fixture.Store.View;
        var leader = new ProcessorDraft(view.Index, view.Revision, s_handlers);
        var fault = "";
        var follower = new ProcessorDraft(view.Index, view.Revision, Drive.Register((store, payload) =>
        {
            if (fault == "error") throw new ProcessorException("other");
            var result = Handle(store, payload);
            if (fault == "write") store.Put("other", "");
            return fault == "result" ? "other" : result;
        }));
        var batch = new OutcomeBatch();
        foreach (var command in random.Few(5, PickCommand).Append(PickCommand()))
        {
            var fields = ProcessFields.Of(command);
            var outcome = random.OneIn(10) ? new() { Source = OutcomeSource.Store } : leader.Evaluate(fields, 1);
            fault = outcome.Code == 0 ? random.Pick("", "", "error", "write", "result") : random.Pick("", "error");
            if (outcome.Source == OutcomeSource.Store || random.OneIn(5)) follower.ApplyLogged(outcome);
            else follower.Compare(fields, 1, outcome).ShouldBe(fault == "");
            outcome.Command = ByteString.CopyFrom(command.Span);
            batch.Outcomes.Add(outcome);
        }

        return batch;
    }

    private void CheckResults(OutcomeBatch batch)
    {
        var isDraftWrong = false;
        foreach (var (outcome, result) in batch.Outcomes.Zip(_fixture.Store.Outcomes.Results))
        {
            var before = _plain.Revision;
            if (result is null) (isDraftWrong || outcome.Source == OutcomeSource.Store).ShouldBeTrue("a command has no result");
            else result.ShouldEqual(_plain.Apply(_fixture.Index, outcome.Command.Memory));
            isDraftWrong |= outcome.Writes.Count > 0 && _plain.Revision == before;
        }
    }
}
