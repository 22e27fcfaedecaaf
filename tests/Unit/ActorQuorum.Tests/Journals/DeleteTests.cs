using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Tests.Lsm;

namespace ActorQuorum.Tests.Journals;

/// <summary>Deleting events never needs a put or a large command, both of which a full store refuses.</summary>
public sealed class DeleteTests
{
    private const int Events = 6;

    private static readonly string s_id = new('a', 70);

    private readonly DiskJournalCluster _fixture = new();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(5)]
    public async Task A_delete_inside_a_record_works_during_the_alarm_and_keeps_the_later_events(int to)
    {
        await StoreAsync(_fixture, CreateTags);
        _fixture.Disk.Flush();
        var offsets = (await _fixture.ReadAsync()).ConvertAll(found => found.Offset);
        var whole = EventRecord.Decode(ReadRecord());
        RaiseAlarm();

        await DeleteAsync(_fixture, to);

        ReadRecord().Value.ShouldBe((whole with { Events = [.. whole.Events.Skip(to)] }).WriteTo(new()).ToValue());
        (await _fixture.ReadAsync()).Select(found => found.Offset).ShouldBe(offsets.Skip(to));
        CountKeys('t').ShouldBe(to < 2 ? 2 : 1);

        static string[] CreateTags(int sequenceNr) => sequenceNr <= 2 ? ["t", "early"] : ["t"];
    }

    [Fact]
    public async Task A_repeated_trim_changes_nothing()
    {
        await StoreAsync(_fixture, _ => []);
        await DeleteAsync(_fixture, 3);
        var revision = _fixture.Revision;

        Trim(lastSequenceNr: Events, toSequenceNr: 2).ShouldBe(new(0, null, revision, default));
        Trim(lastSequenceNr: 99, toSequenceNr: 2).ShouldBe(new(0, null, revision, default));
    }

    [Fact]
    public async Task A_trim_of_a_damaged_record_is_refused()
    {
        await _fixture.Store.PutAsync(
            TestEvents.Keys.Record(KeyName.Of(s_id), Events).Memory, new byte[] { PackedWriter.Format, 0, 0, 1, 1 });

        Trim(lastSequenceNr: Events, toSequenceNr: 2).Error!.ShouldContain("is damaged");
    }

    [Theory]
    [InlineData(Events - 1, 1)]
    [InlineData(Events, 0)]
    public async Task Thousands_of_tags_are_deleted_with_small_commands(int to, int records)
    {
        await StoreAsync(_fixture, sequenceNr => sequenceNr == 1 ? [.. Enumerable.Range(0, 3000).Select(i => $"{i,60}")] : []);
        RaiseAlarm();
        _fixture.LargestCommandBytes = 0;

        await DeleteAsync(_fixture, to);

        _fixture.LargestCommandBytes.ShouldBeLessThan(16 << 10);
        CountKeys('t').ShouldBe(0);
        CountKeys('e').ShouldBe(records);
    }

    /// <summary>Stores one record. Its timestamps go back and forth.</summary>
    private static Task StoreAsync(FakeJournalCluster fixture, Func<int, string[]> createTags)
    {
        var write = new RecordWrite(s_id, 0, default);
        for (var number = 1; number <= Events; number++)
            write.Add([new(number, 1000 + (number % 2 * 500), "writer", "", createTags(number), new(4, "", new byte[20 * number]))], 0);
        return TestEvents.StoreAsync(fixture.Store, write);
    }

    private static Task DeleteAsync(FakeJournalCluster fixture, long to) =>
        TestEvents.DeleteAsync(fixture.Store, s_id, to);

    private KeyValue ReadRecord() => _fixture.Get(TestEvents.Keys.Record(KeyName.Of(s_id), Events))!;

    private CommandResult Trim(long lastSequenceNr, long toSequenceNr)
    {
        var trim = new RecordTrim(TestEvents.Keys, KeyName.Of(s_id), lastSequenceNr, toSequenceNr);
        return _fixture.Disk.Apply(Command.Encode(CommandKind.TrimEvents, trim.Encode().Written, Caller.Process))!;
    }

    private void RaiseAlarm() => _fixture.Disk.Apply(Command.Encode(
        CommandKind.ClusterAlarm, new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Nospace }));

    private int CountKeys(char kind) => _fixture.Disk.Store.View.Keys.Count(PersistenceKeys.WithPrefix(TestEvents.Keys.Key(kind)));
}
