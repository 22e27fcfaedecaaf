using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.AkkaHosting.Tests.Randomized;

/// <summary>A table in another database. Like a usual handler, it skips duplicate events by their sequence numbers.</summary>
internal sealed class OutsideView
{
    public const string DownMessage = "the database is down";

    private readonly HashSet<string> _busy = [];

    public Dictionary<string, (long Number, string State)> Rows { get; } = [];

    /// <summary>The events that the journal has acknowledged.</summary>
    public List<(string Id, long Number, TimeSpan At)> Acknowledged { get; } = [];

    public int Overlaps { get; private set; }

    public int Repeats { get; private set; }

    public bool IsDown { get; set; }

    /// <summary>A crash leaves its ids marked.</summary>
    public void BeginCounting()
    {
        _busy.Clear();
        Overlaps = 0;
        Repeats = 0;
    }

    public async Task HandleAsync(ProjectionBatch batch, ProgramContext program)
    {
        if (IsDown) throw new IOException(DownMessage);
        var ids = batch.Events.Select(found => found.PersistenceId).Distinct().ToList();
        Overlaps += ids.Count(id => !_busy.Add(id));
        await Task.Delay(TimeSpan.FromMilliseconds(program.Random.Next(900)), program.Time);
        foreach (var found in batch.Events)
        {
            var row = Rows.GetValueOrDefault(found.PersistenceId, (Number: 0, State: ""));
            if (found.SequenceNr <= row.Number) Repeats++;
            else Rows[found.PersistenceId] = (found.SequenceNr, row.State + (string)found.Event);
        }

        _busy.ExceptWith(ids);
    }
}
