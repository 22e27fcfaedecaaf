using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Tests.Lsm;

namespace ActorQuorum.Tests.Journals;

public sealed class AppendTests
{
    private readonly DiskJournalCluster _fixture = new();

    [Fact]
    public async Task A_refused_record_takes_only_the_later_ones_of_its_id_with_it()
    {
        await _fixture.WriteAsync("b", 1, 1);

        var records = "b1 c1 a1 b2 c2".Split().Select(at => TestEvents.Record(at[..1], at[1] - '0', "t", ""));
        var result = _fixture.Disk.Apply(TestEvents.Encode([.. records]))!;

        result.Payload.ToArray().ShouldBe([1, 0, 0, 1, 0]);
        (await _fixture.ReadAsync()).Select(found => $"{found.PersistenceId}{found.Event.SequenceNr}").ShouldBe(["b1", "c1", "a1", "c2"]);
    }

    [Theory]
    [InlineData("a")]
    [InlineData("new")]
    public async Task A_writer_that_is_ahead_changes_nothing(string id)
    {
        await _fixture.WriteAsync("a", 1, 3);
        var digest = _fixture.Disk.Digest;

        (await Should.ThrowAsync<QuorumException>(() => _fixture.WriteAsync(id, 5, 1))).Message.ShouldContain("would leave a gap");

        _fixture.Disk.Digest.ShouldBe(digest);
    }

    [Fact]
    public void An_append_of_version_0_9_keeps_its_level_and_may_leave_a_gap()
    {
        var request = OldJournalPlugin.BeginAppend(TestEvents.Keys, records: 1, IndexPacking.Auto, FeatureLevel.Appends);
        TestEvents.Record("a", 5, "t", "").AddTo(request, new());
        var command = Command.Encode(CommandKind.Append, request.Written, Caller.Process);

        CommandSet.Current.GetLevel(command).ShouldBe(FeatureLevel.Appends);
        _fixture.Disk.Apply(command)!.Payload.ToArray().ShouldBe([0]);
    }

    [Theory]
    [InlineData(FeatureLevel.StrictAppends)]
    [InlineData(FeatureLevel.IdRecords)]
    public void A_replay_rejects_an_append_that_was_too_new_for_its_level(int level)
    {
        var store = new KeyValueStore();
        store.RaiseLevel(1, level - 1);
        var request = OldJournalPlugin.BeginAppend(TestEvents.Keys, records: 1, IndexPacking.Auto, level);
        AppendBatch.Write(request, KeyName.Of("a"), knownHighest: 0, last: 1, [], [1, 0, 0, 1, 1]);
        if (level >= FeatureLevel.IdRecords) AppendBatch.WriteFingerprints(request, writer: 7, knownWriter: null);

        var result = store.Apply(2, Command.Encode(CommandKind.Append, request.Written, default));

        result.Error.ShouldBe(Rejection.MalformedMessage.Error);
    }

    [Theory]
    [InlineData("Auto", true, 3)]
    [InlineData("Auto", false, 40)]
    [InlineData("On", false, 3)]
    [InlineData("Off", true, 40)]
    public async Task Entries_are_shared_unless_transactions_have_written_and_deleted_singly(string sharing, bool isNew, int keys)
    {
        _fixture.Level = isNew ? FeatureLevel.Current : FeatureLevel.Appends - 1;
        await _fixture.WriteAsync("first", 1, 1);
        await DeleteAsync("first");
        _fixture.Level = FeatureLevel.Current;
        await new RecordCommitter(_fixture.Store, TestEvents.Keys, Enum.Parse<IndexPacking>(sharing))
            .CommitAsync([.. Enumerable.Range(0, 40).Select(i => TestEvents.Record($"{i * 7 % 40}", 1, "t", ""))]);
        _fixture.Disk.Flush();
        (Count('a'), Count('t')).ShouldBe((keys, keys));

        for (var rest = await _fixture.ReadAsync(); rest is [var (offset, id, _), ..]; rest.RemoveAt(0))
        {
            (await _fixture.ReadAsync()).Select(found => found.Offset).ShouldBe(rest.Select(found => found.Offset));
            (await new EventReader(new(_fixture.Store), TestEvents.Keys).FindOffsetAsync(KeyName.Of(id), 1)).ShouldBe(offset);
            await DeleteAsync(id);
        }

        (Count('a'), Count('t'), Count('e')).ShouldBe((0, 0, 0));

        int Count(char kind) => _fixture.Disk.Store.View.Keys.Count(PersistenceKeys.WithPrefix(TestEvents.Keys.Key(kind)));

        Task DeleteAsync(string id) => TestEvents.DeleteAsync(_fixture.Store, id, 1);
    }

    [Fact]
    public async Task A_series_of_events_stops_searching_the_index_files()
    {
        await _fixture.WriteAsync("a", 1, 100);
        _fixture.Disk.Flush();
        await _fixture.WriteAsync("a", 101, 10);

        var (one, many) = (await CountAsync(111, 2), await CountAsync(113, SharedIndexEntry.MaxEntries));

        (many, _fixture.Disk.BytesReadWhileApplying).ShouldBe((one, 0));

        async Task<long> CountAsync(long first, int count)
        {
            var before = _fixture.Disk.Files.ReadBytes;
            await _fixture.WriteAsync("a", first, count);
            return _fixture.Disk.Files.ReadBytes - before;
        }
    }

    [Fact]
    public async Task A_series_finds_a_key_that_was_put_ahead_of_it()
    {
        var ahead = TestEvents.Keys.Record(KeyName.Of("a"), 50).Memory;
        await _fixture.Store.PutAsync(ahead, "foreign");
        _fixture.Disk.Flush();

        await _fixture.WriteAsync("a", 1, 60);

        (await _fixture.Store.GetAsync(ahead))!.Version.ShouldBe(2);
    }

    [Theory]
    [InlineData("u", true)]
    [InlineData("t", false)]
    public void A_record_must_not_repeat_a_tag(string second, bool isValid)
    {
        var request = AppendBatch.Begin(TestEvents.Keys, 1, 100);
        AppendBatch.Write(request, KeyName.Of("a"), 0, 1, ["t", second], [PackedWriter.Format, 0, 0, 1, 0]);
        AppendBatch.WriteFingerprints(request, writer: 1, knownWriter: null);

        (AppendBatch.Read(request.Written.ToArray()) is not null).ShouldBe(isValid);
    }

    [Fact]
    public async Task A_damaged_key_refuses_the_append_and_changes_nothing()
    {
        await _fixture.Store.PutAsync(TestEvents.Keys.LastWrite.Memory, "text");
        var digest = _fixture.Disk.Digest;

        (await Should.ThrowAsync<QuorumException>(() => _fixture.WriteAsync("a", 1, 1))).Message.ShouldContain("unknown format");

        _fixture.Disk.Digest.ShouldBe(digest);
    }
}
