namespace ActorQuorum.Benchmarks.Harness;

/// <summary>A temporary directory next to the program, because the system's temporary directory may be a RAM disk.</summary>
internal sealed class Workspace : IDisposable
{
    public Workspace() => Directory.CreateDirectory(Path);

    public string Path { get; } = System.IO.Path.Combine(AppContext.BaseDirectory, "bench-" + Guid.NewGuid().ToString("n")[..12]);

    public void Dispose() => Directory.Delete(Path, recursive: true);
}
