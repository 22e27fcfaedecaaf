using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Commands;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Cli.Journals;

/// <summary>
/// Adds the events of a file that a journal lacks. It reads the file twice, and stores nothing until all of it is checked. It holds each
/// persistence id in memory.
/// </summary>
internal sealed class JournalImport(JournalRouter router, string path)
{
    private const int PageEvents = 500;
    private const int PageBytes = 4 << 20;
    private const int OverheadBytes = 500;

    private readonly ChainReader _reader = new(router, isUrgent: false) { ToleratesHoles = true };

    /// <summary>The highest stored sequence number of each id.</summary>
    private readonly Dictionary<string, long> _heads = [];

    public long Imported { get; private set; }

    /// <summary>The events that the journal has already, or has deleted.</summary>
    public long Skipped { get; private set; }

    /// <summary>The ids that lack some events, at their start or between two lines.</summary>
    public HashSet<string> IncompleteIds { get; } = [];

    public async Task RunAsync()
    {
        Dictionary<string, long> previous = [];
        var checkedLines = 0L;
        foreach (var page in ReadPages())
        {
            await CheckAsync(page, previous);
            checkedLines += page.Count;
        }

        var writer = new SlicedWriter(router, _reader);
        foreach (var page in ReadPages()) await WriteAsync(writer, page);
        if (Imported + Skipped != checkedLines) throw HasChanged();
    }

    private static long Measure(EventLine line) => OverheadBytes + line.Event.Payload.Bytes.Length
        + (3L * (line.PersistenceId.Length + line.Event.Manifest.Length + line.Event.Payload.Manifest.Length))
        + line.Event.Tags.Sum(tag => KeyName.MaxBytes + (3L * tag.Length));

    private static bool AreEqual(StoredEvent left, StoredEvent right) => left.Timestamp == right.Timestamp
        && left.HasSameDescription(right) && left.Payload.Bytes.AsSpan().SequenceEqual(right.Payload.Bytes);

    private IEnumerable<List<EventLine>> ReadPages()
    {
        List<EventLine> page = [];
        var sizeBytes = 0L;
        foreach (var line in EventFile.Read(path))
        {
            page.Add(line);
            sizeBytes += Measure(line);
            if (page.Count < PageEvents && sizeBytes < PageBytes) continue;
            yield return page;
            page = [];
            sizeBytes = 0;
        }

        yield return page;
    }

    private async Task CheckAsync(List<EventLine> page, Dictionary<string, long> previous)
    {
        var unknown = page.Select(line => line.PersistenceId).Distinct().Where(id => !_heads.ContainsKey(id)).ToList();
        foreach (var (id, head) in unknown.Zip(await Task.WhenAll(unknown.Select(id => _reader.ReadHighestAsync(id, default)))))
            _heads[id] = head;
        foreach (var line in page)
        {
            var (id, number) = (line.PersistenceId, line.Event.SequenceNr);
            var isFirst = !previous.TryGetValue(id, out var last);
            if (number <= last) throw Invalid(line, $"follows event {last}. Keep the events of an id in their order, and each only once");
            if (isFirst && _heads[id] > 0 && number - 1 > _heads[id])
                throw Invalid(line, $"would leave a hole, because the journal ends at event {_heads[id]}. Import the earlier events too");
            if (number - 1 > Math.Max(last, _heads[id])) IncompleteIds.Add(id);
            previous[id] = number;
        }

        var known = page.Where(line => line.Event.SequenceNr <= _heads[line.PersistenceId]).GroupBy(line => line.PersistenceId);
        await Task.WhenAll(known.Select(lines => CompareAsync([.. lines])));
    }

    private async Task CompareAsync(List<EventLine> lines)
    {
        var wanted = lines.ToDictionary(line => line.Event.SequenceNr);
        var pages = _reader.ReadAsync(KeyName.Of(lines[0].PersistenceId), lines[0].Event.SequenceNr, lines[^1].Event.SequenceNr, default);
        await foreach (var stored in pages.SelectMany(events => events))
        {
            if (wanted.TryGetValue(stored.SequenceNr, out var line) && !AreEqual(stored, line.Event))
                throw Invalid(line, "differs from the one in the journal. To replace its events, erase the id first");
        }
    }

    private async Task WriteAsync(SlicedWriter writer, List<EventLine> page)
    {
        OrderedDictionary<RecordWrite, EventLine> writes = [];
        foreach (var line in page)
        {
            if (!_heads.TryGetValue(line.PersistenceId, out var head)) throw HasChanged();
            if (line.Event.SequenceNr <= head) continue;
            var write = new RecordWrite(line.PersistenceId, head, CancellationToken.None);
            write.Add([line.Event], Measure(line));
            writes.Add(write, line);
            _heads[line.PersistenceId] = line.Event.SequenceNr;
        }

        await writer.WriteInOrderAsync(writes.Keys);
        if (writes.Keys.FirstOrDefault(write => write.Task.IsFaulted) is { Task.Exception.InnerException: { } cause } failed)
        {
            var problem = failed.ConflictingHead is null ? cause.Message.TrimEnd('.') : "the id has changed meanwhile, so stop its actor";
            var error = (cause as QuorumException)?.Error ?? QuorumError.Refused;
            var remedy = error == QuorumError.TooLarge ? "Raise the nodes' limits.request-size, and run" : "Run";
            throw new QuorumException(
                error, $"{path}, line {writes[failed].Number}: {problem}. Earlier events are imported. {remedy} the import again.", cause);
        }

        Imported += writes.Count;
        Skipped += page.Count - writes.Count;
    }

    private CommandFailedException HasChanged() => new(ExitCode.Failed, $"{path} has changed during the import. Run it again.");

    private CommandFailedException Invalid(EventLine line, string problem) =>
        EventFile.Invalid(path, line.Number, $"event {line.Event.SequenceNr} of '{EventOutput.Name(line.PersistenceId)}' {problem}");
}
