namespace ActorQuorum.TestKit.Linearizability.Reporting;

/// <summary>
/// Computes the coordinates for the diagram of a history that <see cref="HistoryPicture"/> draws: one row per client, with the calls and
/// returns evenly spaced from left to right.
/// </summary>
internal sealed class PictureLayout
{
    public const int EventWidth = 64;
    public const int RowHeight = 34;
    public const int Left = 90;
    public const int Top = 12;

    private readonly Dictionary<int, int> _rows = [];
    private readonly Dictionary<int, int> _ends = [];
    private readonly int _firstEvent;
    private readonly int _lastEvent;

    public PictureLayout(IReadOnlyList<ShownOperation> operations, IEnumerable<int>? clients = null)
    {
        _firstEvent = operations.Min(o => o.CallEvent);
        _lastEvent = operations.Max(o => o.ReturnEvent ?? o.CallEvent);
        var byClient = operations.ToLookup(o => o.Client);
        foreach (var client in clients ?? byClient.Select(own => own.Key).Order()) AddClient(client, [.. byClient[client]]);
    }

    public List<(int Client, int Row)> Clients { get; } = [];

    public int RowCount { get; private set; }

    public int Width => (int)X(_lastEvent + 2);

    public int Height => Top + (RowCount * RowHeight) + Top;

    public double X(double at) => Left + ((at - _firstEvent + 0.5) * EventWidth);

    public static int Y(int row) => Top + (row * RowHeight);

    public int GetRow(ShownOperation operation) => _rows[operation.Number];

    /// <summary>
    /// Returns the position where a bar ends. The bar of an operation without a response ends just before the client's next call.
    /// </summary>
    public double GetEnd(ShownOperation operation) => operation.ReturnEvent ?? _ends[operation.Number] - 0.15;

    public bool Shows(ShownOperation operation) => _rows.ContainsKey(operation.Number);

    /// <summary>
    /// Places each operation's linearization point at the earliest position after both its invocation and the previous point.
    /// Points that fall between the same two events are evenly spaced.
    /// </summary>
    public IEnumerable<(ShownOperation Operation, double X)> Points(PartialLinearization order)
    {
        // A slot is the gap after an event, identified by that event's position.
        var slot = 0;
        var slots = order.Steps.Select(s => (s.Operation, Slot: slot = Math.Max(slot, s.Operation.CallEvent)));
        foreach (var slotGroup in slots.Where(p => Shows(p.Operation)).GroupBy(p => p.Slot))
        {
            var count = slotGroup.Count();
            foreach (var (i, (operation, at)) in slotGroup.Index()) yield return (operation, X(at + ((i + 1.0) / (count + 1))));
        }
    }

    /// <summary>Adds a client. It needs several rows if its operations overlap.</summary>
    private void AddClient(int client, List<ShownOperation> operations)
    {
        Clients.Add((client, RowCount));

        // For each of the client's rows, the event from which the row is free again.
        var freeFrom = new List<int>();
        for (var i = 0; i < operations.Count; i++)
        {
            // A bar normally ends at its return event. Without one, it extends to the right edge if the operation returns after the part
            // that is shown, or is the client's last. Otherwise it ends at the client's next call.
            var extendsToEnd = operations[i].ReturnTime is not null || i + 1 == operations.Count;
            var end = operations[i].ReturnEvent ?? (extendsToEnd ? _lastEvent + 1 : operations[i + 1].CallEvent);
            var lane = freeFrom.FindIndex(free => free <= operations[i].CallEvent);
            if (lane < 0)
            {
                lane = freeFrom.Count;
                freeFrom.Add(0);
            }

            freeFrom[lane] = end;
            _ends[operations[i].Number] = end;
            _rows[operations[i].Number] = RowCount + lane;
        }

        RowCount += Math.Max(1, freeFrom.Count);
    }
}
