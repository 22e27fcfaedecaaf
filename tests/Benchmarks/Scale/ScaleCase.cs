namespace ActorQuorum.Benchmarks.Scale;

/// <summary>The interfaces through which a case calls the product.</summary>
[Flags]
internal enum Via
{
    /// <summary>A <c>QuorumClient</c>, as <see cref="Trial.Store"/>.</summary>
    Client = 1,

    /// <summary>A node in the benchmark's process, as <see cref="Trial.Store"/>.</summary>
    Embedded = 2,

    /// <summary>Plain gRPC calls, as <see cref="Trial.Calls"/>.</summary>
    Grpc = 4,

    /// <summary>The JSON gateway, as <see cref="Trial.Calls"/>.</summary>
    Json = 8,

    /// <summary>The command line, as <see cref="Trial.RunAqAsync"/>.</summary>
    Aq = 16,

    /// <summary>The requests that the web page sends to the JSON gateway.</summary>
    Page = 32,

    DotNet = Client | Embedded,
    Wire = Grpc | Json,
}

/// <summary>One feature whose cost <see cref="ScaleBenchmark"/> measures at two sizes.</summary>
/// <param name="Name">The name in the output and for the filter.</param>
/// <param name="Size">The usual size. The large size is ten times that.</param>
/// <param name="Interfaces">Each of these interfaces gets a row of its own.</param>
/// <param name="RunAsync">Prepares the server for <see cref="Trial.Size"/>, and then calls one of the trial's measuring methods.</param>
internal sealed record ScaleCase(string Name, int Size, Via Interfaces, Func<Trial, Task> RunAsync)
{
    /// <summary>Whether etcd has the feature.</summary>
    public bool RunsOnEtcd { get; init; } = true;

    /// <summary>Whether the node requires mutual TLS. Only <see cref="Via.Client"/> and <see cref="Via.Grpc"/> support that.</summary>
    public bool UsesTls { get; init; }

    /// <summary>One, or three for a case that calls a follower. The server's columns are then those of that follower.</summary>
    public int Nodes { get; init; } = 1;
}
