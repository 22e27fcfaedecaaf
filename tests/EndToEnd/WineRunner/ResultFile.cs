using Xunit.Abstractions;

namespace WineRunner;

/// <summary>The starts, results and ends of tests, one in each line, with tabs between the fields. It outlasts a crash.</summary>
internal sealed class ResultFile : IDisposable
{
    private readonly ILookup<(string Kind, string Test), string[]> _earlier;
    private readonly StreamWriter _writer;

    public ResultFile(string path)
    {
        var lines = File.Exists(path) ? File.ReadAllLines(path) : [];
        _earlier = lines.Select(line => line.Split('\t')).Where(fields => fields.Length > 1).ToLookup(fields => (fields[0], fields[1]));
        _writer = new(path, append: true) { AutoFlush = true, NewLine = "\n" };
    }

    public int CountStarts(ITestCase test) => _earlier[("start", test.UniqueID)].Count();

    public bool HasEnded(ITestCase test) => _earlier.Contains(("end", test.UniqueID));

    public void Start(ITestCase test) => Add("start", test.UniqueID, test.DisplayName);

    public void End(ITestCase test) => Add("end", test.UniqueID, "");

    public void Add(string kind, string test, string detail)
    {
        var fields = new[] { kind, test, detail }.Select(field => field.ReplaceLineEndings(" ").Replace('\t', ' '));
        lock (_writer) _writer.WriteLine(string.Join('\t', fields));
    }

    public void Dispose() => _writer.Dispose();
}
