using Akka.Streams;
using Akka.Streams.Stage;
using Akka.Streams.Supervision;

namespace ActorQuorum.AkkaHosting;

/// <summary>
/// The Akka.Streams source behind every query of <see cref="QuorumReadJournal"/>. It reads pages of items from an async enumerable, and
/// emits the elements of each item on demand.
/// </summary>
/// <remarks>
/// It is a single stage rather than a chain of operators, because an application can start thousands of queries and each stage slows
/// materialization. It reads one item ahead, so that a query completes without further demand.
/// </remarks>
/// <param name="pages">Starts the query.</param>
/// <param name="expand">
/// Converts an item into zero or more elements. Its exceptions are handled by the stream's supervision strategy.
/// </param>
internal sealed class PageSource<TItem, T>(Func<IAsyncEnumerable<IEnumerable<TItem>>> pages, Func<TItem, IEnumerable<T>> expand)
    : GraphStage<SourceShape<T>>
{
    public override SourceShape<T> Shape { get; } = new(new("PageSource.out"));

    protected override GraphStageLogic CreateLogic(Attributes inheritedAttributes) =>
        new Logic(Shape, pages, expand, inheritedAttributes.GetAttribute<ActorAttributes.SupervisionStrategy>()?.Decider);

#pragma warning disable CA1001 // The token source has no timer.
    private sealed class Logic : OutGraphStageLogic
#pragma warning restore CA1001
    {
        private readonly Outlet<T> _out;
        private readonly Func<IAsyncEnumerable<IEnumerable<TItem>>> _start;
        private readonly Func<TItem, IEnumerable<T>> _expand;
        private readonly Decider? _decider;
        private readonly CancellationTokenSource _stop = new();
        private readonly Queue<T> _elements = new();
        private IAsyncEnumerator<IEnumerable<TItem>>? _pages;
        private Action<Task<bool>> _onRead = null!;
        private Task _reading = Task.CompletedTask;

        /// <summary>Positioned on the next item to expand. Null while a page is being read.</summary>
        private IEnumerator<TItem>? _items;

        /// <summary>The read that found no more pages or failed, or null while the query continues.</summary>
        private Task<bool>? _end;

        public Logic(
            SourceShape<T> shape, Func<IAsyncEnumerable<IEnumerable<TItem>>> start, Func<TItem, IEnumerable<T>> expand, Decider? decider)
            : base(shape)
        {
            _out = shape.Outlet;
            _start = start;
            _expand = expand;
            _decider = decider;
            SetHandler(_out, this);
        }

        public override void PreStart()
        {
            _onRead = GetAsyncCallback<Task<bool>>(OnRead);
            _pages = _start().GetAsyncEnumerator(_stop.Token);
            ReadPage();
        }

        public override void OnPull() => Continue();

        public override void PostStop() => _ = StopAsync();

        private void ReadPage()
        {
            _items = null;
            var page = _pages!.MoveNextAsync().AsTask();
            _reading = page;
            page.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(() => _onRead(page));
        }

        private void OnRead(Task<bool> page)
        {
            if (page is { IsCompletedSuccessfully: true, Result: true })
            {
                _items = _pages!.Current.GetEnumerator();
                if (!_items.MoveNext()) ReadPage();
            }
            else
            {
                _end = page;
            }

            Continue();
        }

        private void Continue()
        {
            while (IsAvailable(_out) && _elements.Count == 0 && _items is { } items)
            {
                Expand(items.Current);
                if (!items.MoveNext()) ReadPage();
            }

            if (IsAvailable(_out) && _elements.TryDequeue(out var next)) Push(_out, next);
            if (_end is null || _elements.Count > 0) return;

            // This throws the query's exception, which fails the stage.
            _end.GetAwaiter().GetResult();
            CompleteStage();
        }

        private void Expand(TItem item)
        {
            try
            {
                foreach (var element in _expand(item)) _elements.Enqueue(element);
            }
            catch (Exception failure) when (_decider?.Invoke(failure) is Directive.Resume or Directive.Restart)
            {
                // The application's supervision strategy skips the item.
            }
        }

        private async Task StopAsync()
        {
            await _stop.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await _reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_pages is not null) await _pages.DisposeAsync().AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
